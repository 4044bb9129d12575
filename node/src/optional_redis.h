// The Redis listener, or in a build without it, a class that refuses to open.
#pragma once

#ifdef REJOIN_REDIS
#include "redis/listener.h"
#else
#include "rejoin/node/node.h"
#include "server/server.h"

namespace rejoin::node {

class redis::Listener {
 public:
  explicit Listener(Server&) {}
  static Result<std::string> open(const std::function<void(LogEntry)>&) {
    return make_error(ErrorCode::unsupported_version,
                      "this node was built without the Redis listener (REJOIN_REDIS)",
                      "redis.listen");
  }
  static void stop_long_scripts() {}
  static bool drain() { return true; }
  static void close() {}
};

}  // namespace rejoin::node
#endif
