// Sending clock reports: where digests differ, where events are missing, and to announce ids.
// A peer answers a report with the writes that it shows to be missing (peer_reports.h).
#pragma once

#include "replica/step.h"

namespace rejoin::node::reports {

// `gap`: events are waiting here for others that the peer has sent.
void send(Step& step, const Peer& peer, bool want_reply, bool gap = false);
// Asks one peer at a time to catch this replica up, because otherwise each would send the same
// writes. Returns whether it sent a request.
bool ask(Step& step, const Peer& peer);
void ask_again(Step& step, const Peer& peer);  // although it was asked recently
bool is_catching_up_from_other(const Step& step, const Peer& peer);

// Events are waiting for dependencies. `is_certain`: one of the peer's own was lost, not just late.
void note_gap(Step& step, const Peer& peer, bool is_certain);

void on_peer_up(Step& step, const Peer& peer);
void send_deferred(Step& step, const Peer& peer);  // after the sync window
// These return when they are due again.
Micros tick(Step& step, const Peer& peer);
Micros expire_waiting_events(Step& step);

// Whether routine traffic behind this barrier waits for the sync window instead of closing it.
// A peer that has just connected is caught up at once.
inline bool is_deferred(const Part& node, const BatchQueue& log, const Peer& peer,
                        Position barrier) {
  return log.is_held_by_window(barrier) &&
         node.now() - peer.alive_since >= node.options().peer_timeout;
}

}  // namespace rejoin::node::reports
