// The metrics alone, for every client that reaches the address in [metrics].
#pragma once

#include "server/server.h"

namespace rejoin::node {

std::function<Task<>(Connection&)> metrics_service(Server& server);

}  // namespace rejoin::node
