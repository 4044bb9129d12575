// The syntax of endpoints. A ZmqTransport applies these same checks before it listens or connects.
#pragma once

#include <string>

#include "rejoin/crdt/result.h"

namespace rejoin::transport {

// `invalid_argument` unless it is "tcp://HOST:PORT", where the port may be `*`.
Status check_listen(const std::string& endpoint);

// `invalid_argument` unless it is "tcp://HOST:PORT" with a host name or an address, and a number,
// or "wss://HOST[:PORT][/PATH]".
Status check_peer_endpoint(const std::string& endpoint);

}  // namespace rejoin::transport
