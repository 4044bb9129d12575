// Serves one connection: reads requests, waits for their jobs, and sends the replies.
#pragma once

#include "server/io/connection.h"

namespace rejoin::node::redis {

struct Instance;

Task<> serve_client(Instance& instance, Connection& connection);

}  // namespace rejoin::node::redis
