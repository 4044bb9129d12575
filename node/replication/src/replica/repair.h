// Replaces this replica's state by a peer's, and holds the values that differed
// (docs/internals/repairs.md). It has two causes:
//
//   diverged      the clocks are equal and the hashes are not, and this replica must yield
//   lost_by_hubs  this device has writes of a read-only space that no hub has any more
#pragma once

#include <string_view>

#include "replica/step.h"

namespace rejoin::node::repair {

void on_divergence(Step& step, const Peer& peer, const StateHash& theirs);
// `applied` is the peer's clock, or null if the peer may lack writes of retired ids.
void on_report(Step& step, const Peer& peer, const transport::ClockReport& report,
               const Clock* applied);
void on_agreement(Step& step, const Peer& peer);
// Returns true if the transfer was the state that the repair had asked for.
bool takes_transfer(Step& step, const Peer& peer, std::string_view bytes);
Micros tick(Step& step);  // while there is a repair; returns when it is due again

}  // namespace rejoin::node::repair
