// How far a replica has come in taking in a peer's state.
#pragma once

#include <optional>

#include "replica/step.h"

namespace rejoin::node {

// Each is unset unless a catch-up is under way, or waits for disk space. They leave the document
// lent.
std::optional<CatchUpStatus> copy_status(const Replica& replica, Micros now);
std::optional<CatchUpStatus> delta_status(const Replica& replica, const Peer& peer, Micros now);
// Of the copy or, without one, of any delta. It visits every peer of the space.
std::optional<CatchUpStatus> catch_up_status(const Replica& replica, const PeerTable& peers,
                                             Micros now);

}  // namespace rejoin::node
