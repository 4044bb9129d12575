// A running node, as an application uses it.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "rejoin/node/node_handle.h"
#include "rejoin/node/options.h"
#include "rejoin/node/space_history.h"

namespace rejoin::node {

class Search;
class Server;
namespace redis {
class Listener;
}

// A node: its threads, sockets and store. Thread-safe. Stops when destroyed; what was committed but
// not yet durable is written first.
class Node : public NodeHandle {
 public:
  // `address_in_use`, `busy` (the store is open in another process), `corrupt` (the store is
  // damaged, and set_aside_damaged_store is not set). A store of which only the last writes may be
  // missing, as in a copy of a running node's directory, is opened, under new replica ids; the log
  // says so. `invalid_argument` names the option that is wrong.
  static Result<Node> open(NodeOptions options);
  Node(Node&&) noexcept;
  Node& operator=(Node&&) noexcept;
  ~Node();

  std::string http_url() const;  // such as "http://127.0.0.1:7080"; empty without [http]
  // Such as "127.0.0.1:6379"; empty without [redis].
  std::string redis_address() const;
  // Takes up `peers`, `keys`, `further_keys`, what `key_file` has now, `access`, the certificate of
  // `http` and `log_level`, while it runs: connections are made and ended as it takes, and the
  // others go on. The log names what else is different; that takes a node anew. Given an error (of
  // from_toml_file, say), or options that cannot work, it logs that, returns it, and goes on as it
  // was.
  Status reload(const Result<NodeOptions>& options);
  // Everything that it counts and measures, as Prometheus reads it (docs/how-to/operating.md).
  std::string metrics() const;
  // Where they are served over HTTP, with the port that was picked; empty: nowhere.
  std::string metrics_address() const;
  // The indexes of this node's spaces (rejoin/node/search.h). Null in a build without
  // REJOIN_SEARCH.
  std::shared_ptr<Search> search() const;
  // Called, on a thread of the node, when the admin command `stop` asks the process to end. It must
  // not call stop() itself, only tell another thread to. Without a handler the request is refused.
  void on_stop_request(std::function<void()> handler);
  // Prepares a graceful stop(). The node turns unready and keeps serving for `shutdown_delay`. It
  // then refuses new requests, finishes the running ones, and waits until a peer has its writes,
  // within `shutdown_timeout`. Returns early if `is_cancelled`, which it polls. The application
  // should cease to write first.
  void drain(const std::function<bool()>& is_cancelled = {});
  // Writes what is not durable yet, then ends all threads; waits fail with `closed`. Not from a
  // watch callback. Reading goes on.
  void stop();

 private:
  explicit Node(std::shared_ptr<Runtime> runtime);

  std::unique_ptr<Server> server_;
  std::shared_ptr<redis::Listener> redis_;  // null without [redis]
};

}  // namespace rejoin::node
