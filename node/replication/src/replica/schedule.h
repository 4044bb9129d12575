// Requests for a replica's maintenance. The work itself runs later, in machine::tick().
#pragma once

#include "replica/step.h"

namespace rejoin::node::schedule {

// Whether something can be collected only once all members have stored the current state for long.
bool awaits_stability(const Step& step);

// These run at most once per exchange interval.
void collection(Step& step);
void retirement(Step& step);

void round_by(Step& step, Micros when);
// Reports this replica's retired ids and writer id to all peers, since equal digests reveal
// neither.
void announcement(Step& step);

}  // namespace rejoin::node::schedule
