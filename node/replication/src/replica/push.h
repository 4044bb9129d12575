// Sends each new event to every node once: its writer pushes it to all neighbours, others relay it
// where that is needed, and receivers acknowledge it when it is durable.
#pragma once

#include <vector>

#include "replica/step.h"

namespace rejoin::node::push {

// ---- Events ----
void queue_own(Step& step, EventPtr event);  // it may leave now
void queue_relays(Step& step, const EventPtr& event, const Peer& from);
void flush(Step& step);  // sends the queued events and acknowledgements
// Sends the events beyond `base`, up to `catchup_bytes_max`. Returns false if they are not in
// memory.
bool send_missing(Step& step, const Peer& peer, const Clock& base);

// ---- Acknowledgements ----
// `of_others`: writes of other nodes have become durable too.
void note_durable(Step& step, bool of_others);
void announce_to_others(Step& step);
void on_ack(Step& step, const Peer& peer, const transport::Ack& message);
// Call it when Progress::applied() has grown. `durable` is null if it is not known.
void note_received(Step& step, const Peer& peer, const Clock* durable);

Micros tick(Step& step, const Peer& peer);  // returns when it is due again

}  // namespace rejoin::node::push
