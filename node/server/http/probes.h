// Liveness and readiness probes for load balancers and orchestrators: /healthz and /readyz.
#pragma once

namespace rejoin::node {

class HttpExchange;
class Runtime;

// Returns false, without responding, if the request is not a probe. Probes need no token and reveal
// only a status, so their Host and Origin do not matter.
bool answer_probe(Runtime& runtime, HttpExchange& exchange);

}  // namespace rejoin::node
