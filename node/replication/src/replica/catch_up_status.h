// How far a replica has come in taking in a peer's state.
#pragma once

#include <optional>

#include "replica/step.h"

namespace rejoin::node {

// Unset unless a catch-up is under way, or waits for disk space. It leaves the document lent.
std::optional<CatchUpStatus> catch_up_status(const Replica& replica, const PeerTable& peers,
                                             Micros now);

}  // namespace rejoin::node
