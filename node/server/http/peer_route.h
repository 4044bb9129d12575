// Accepts wss:// peer links, and relays each to this node's own transport. The route needs no token
// and ignores Host and Origin, because the CURVE handshake inside authenticates both nodes.
#pragma once

#include "server/commands/dispatch.h"
#include "server/http/exchange.h"

namespace rejoin::node {

bool is_peer_link(const HttpExchange& exchange);
Task<> serve_peer_link(ServerState& server, HttpExchange& exchange);

}  // namespace rejoin::node
