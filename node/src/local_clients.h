// Connections to a node's command interface from within its own process.
#pragma once

#include "platform/unix_socket.h"
#include "rejoin/api/node.h"

namespace rejoin::node {

struct LocalClients {
  // See Server::connect_local().
  static Result<Descriptor> connect(Node& node, bool may_watch);
};

}  // namespace rejoin::node
