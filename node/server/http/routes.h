// Who may use the HTTP server, and what is at which URL (docs/how-to/http.md).
#pragma once

#include "server/commands/dispatch.h"
#include "server/http/exchange.h"

namespace rejoin::node {

Task<> route(ServerState& server, HttpExchange& exchange);

// /healthz and /readyz, for load balancers and orchestrators. They need no token and reveal only a
// status, so their Host and Origin do not matter.
bool is_probe(const HttpExchange& exchange);
Task<> answer_probe(ServerState& server, HttpExchange& exchange);

}  // namespace rejoin::node
