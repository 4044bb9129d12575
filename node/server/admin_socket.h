// The admin socket: one line of JSON for each request and response (docs/reference/commands.md).
#pragma once

#include "server/dispatch.h"

namespace rejoin::node {

Task<> serve_admin(Server& server, Connection& connection);

}  // namespace rejoin::node
