// Waits for a state of a space on a connection's event loop, without holding a thread.
#pragma once

#include <functional>

#include "rejoin/api/space.h"
#include "server/io/connection.h"

namespace rejoin::node {

// Starting a wait hands the buffered commits to the node. If a write first lets the other
// connections finish their turn, that happens once for all of them.
Task<> finish_turn(Connection& connection);

// Returns `timeout`, with the progress so far, at the deadline or once `gives_up` returns true.
Task<Status> wait_on_loop(Connection& connection, const Space& space,
                          const WaitCondition& condition, Deadline deadline,
                          std::function<bool()> gives_up);

}  // namespace rejoin::node
