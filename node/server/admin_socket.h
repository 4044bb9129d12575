// The admin socket: one line of JSON for each request and response (docs/reference/commands.md).
#pragma once

#include "server/commands/dispatch.h"

namespace rejoin::node {

// The last two are clients in the node's own process (Server::connect_local).
enum class AdminPeer : std::uint8_t { socket, local_commands, local_watch };

Task<> serve_admin(ServerState& server, Connection& connection, AdminPeer peer = AdminPeer::socket);

}  // namespace rejoin::node
