// The listener for Redis clients, as the node sees it.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "base/log_entry.h"
#include "rejoin/node/node_handle.h"
#include "rejoin/node/options.h"
#include "server/io/tls.h"

namespace rejoin::node {
class AccessTokens;
class EventLoop;
}  // namespace rejoin::node

namespace rejoin::node::redis {

struct Instance;

// It has its own event loop, so that its load delays no administrative request.
class Listener {
 public:
  // `options` and `tokens` must live until close().
  Listener(NodeHandle node, const NodeOptions& options, AccessTokens& tokens);
  ~Listener();

  // Opens the databases and starts to serve. Returns the address, with the port that was picked.
  Result<std::string> open(const std::function<void(LogEntry)>& log);
  Status reload_certificate();  // thread-safe
  // Ends each connection after its running commands. Returns whether all have ended.
  bool drain();
  void close();

 private:
  TlsContext tls() const;

  const RedisConfig config_;
  std::unique_ptr<Instance> instance_;
  std::unique_ptr<EventLoop> loop_;
  mutable std::mutex mutex_;
  TlsContext tls_;
};

}  // namespace rejoin::node::redis
