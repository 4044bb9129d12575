// The metrics alone, for every client that reaches the address in [metrics].
#pragma once

#include "server/state/server_state.h"

namespace rejoin::node {

std::function<Task<>(Connection&)> metrics_service(ServerState& server);

}  // namespace rejoin::node
