// Keeps the record of how current a leaf's replica is. staleness.h draws the conclusions.
#pragma once

#include <cstdint>

#include "replica/step.h"

namespace rejoin::node::currency {

void restore(Step& step, std::int64_t stored);  // from local_space
void on_store_failed(Step& step);               // the next advance stores it again
// Creates the record if a hub is connected. Without one, the replica would never be found stale.
void begin_record(Step& step);
void on_peer_up(Step& step, const Peer& peer);
// `applied` is the report's clock in this replica's terms; null if it cannot be compared.
void on_report(Step& step, const Peer& peer, const transport::ClockReport& report,
               const Clock* applied);
void on_agreement(Step& step, const Peer& peer);
void on_digest_sent(Step& step, const Peer& peer);
void on_commit(Step& step, const Event& event);
// The replica has taken over the peer's state.
void on_rebased(Step& step, const Peer& peer);

}  // namespace rejoin::node::currency
