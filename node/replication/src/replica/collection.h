// Garbage collection (docs/internals/replication.md, "Garbage collection").
//
// A tombstone goes when every member that is present has stored the removal. Removed elements,
// resets, remove-wins removals and unused replica ids go when they are within the stable clock:
// two stability rounds, `forget_after` apart, have found that all members store them.
#pragma once

#include <string>

#include "replica/step.h"

namespace rejoin::node::collection {

// A complete report, or an agreement, shows that the peer stores this clock.
void note_stored(Step& step, const Peer& peer, const Clock& durable);
// For a node that takes no part in rounds: a peer whose writes it has found this clock stable.
void adopt_stable(Step& step, const Clock& stable);
// Whether this node adopts the stable clock instead of taking part in rounds.
bool adopts_stability(const Step& step);
bool is_held_up_by(const Step& step, const std::string& member);

Micros tick(Step& step);  // returns when it is due again

}  // namespace rejoin::node::collection
