// Sends a peer what its report shows to be missing, in the way that plan.h chooses.
// `has_slot` says whether a transfer to the peer may start now.
#pragma once

#include "replica/step.h"

namespace rejoin::node::catch_up {

// `gap`: the report proves that something was lost.
void send_missing(Step& step, const Peer& peer, const Clock& reported, bool gap, bool has_slot);
// For a peer that cannot use events or deltas, whatever else it has.
void send_state(Step& step, const Peer& peer, const Clock& reported, bool has_slot);

}  // namespace rejoin::node::catch_up
