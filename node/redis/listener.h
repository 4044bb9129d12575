// The listener for Redis clients, as the node sees it.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "base/log_entry.h"
#include "rejoin/api/options.h"

namespace rejoin::node {
class Credentials;
class EventLoop;
class Server;
}  // namespace rejoin::node

namespace rejoin::node::redis {

struct Instance;

// It has its own event loop, so that its load delays no administrative request.
class Listener {
 public:
  explicit Listener(Server& server);  // which must live until close()
  ~Listener();

  // Opens the databases and starts to serve. Returns the address, with the port that was picked.
  Result<std::string> open(const std::function<void(LogEntry)>& log);
  // From now on, a script is undone instead of becoming busy. It precedes any other step of a stop,
  // since those may wait for the script's lock. From any thread, also after close().
  void stop_long_scripts() { is_stopping_ = true; }
  // Ends each connection after its running commands. Returns whether all have ended.
  bool drain();
  void close();

 private:
  const RedisConfig config_;
  const Credentials& credentials_;
  std::atomic<bool> is_stopping_ = false;
  std::unique_ptr<Instance> instance_;
  std::unique_ptr<EventLoop> loop_;
};

}  // namespace rejoin::node::redis
