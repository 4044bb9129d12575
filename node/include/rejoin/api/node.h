// Starting and stopping a node.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "rejoin/api/node_handle.h"
#include "rejoin/api/options.h"

namespace rejoin::node {

class Search;
class Server;
namespace redis {
class Listener;
}

// Owns a node's threads, sockets and store, and stops the node when destroyed. All calls are
// thread-safe. A moved-from Node may only be destroyed or assigned to.
//
// A node belongs to the process that opened it. In the child of a fork(), the node and its handles
// may be destroyed, and any other call aborts with a message.
class Node : public NodeHandle {
 public:
  // Opens or creates the store, and starts the node. It does not wait for peers. A store that may
  // lack its last writes, such as a copy of a running node's directory, is opened with a warning.
  //
  // Returns `invalid_argument` with the name of a wrong option, `address_in_use`, `busy` if another
  // process has the store open, and `corrupt` if it is damaged and set_aside_damaged_store is off.
  static Result<Node> open(NodeOptions options);
  Node(Node&& other) noexcept;
  // Stops this node first.
  Node& operator=(Node&& other) noexcept;
  ~Node();

  // These return the addresses with the ports that were picked, or are empty without that listener.
  std::string http_url() const;         // such as "http://127.0.0.1:7080"
  std::string redis_address() const;    // such as "127.0.0.1:6379"
  std::string metrics_address() const;  // such as "127.0.0.1:9464"

  // Applies `peers`, `keys`, `further_keys`, `access`, `log_level`, and the present contents of
  // the key and certificate files. Unaffected connections stay open. Other changes need a restart,
  // and the log lists them. Given an error, such as that of from_toml_file(), or invalid options,
  // it logs and returns the error, and changes nothing.
  Status reload(const Result<NodeOptions>& options);
  // Returns all metrics in the Prometheus text format (docs/reference/metrics.md).
  std::string metrics() const;
  // Returns the node's search indexes (rejoin/node/search.h). Null without REJOIN_SEARCH.
  std::shared_ptr<Search> search() const;

  // Sets the handler of the admin command `stop`, which is refused without one. The handler runs
  // on a callback thread of the node, and may make any call. Replacing a handler waits until it has
  // returned.
  void on_stop_request(std::function<void()> handler);
  // Prepares a graceful stop(). The node turns unready and keeps serving for `shutdown_delay`. It
  // then refuses new requests, finishes the running ones, and waits until a peer has its writes,
  // within `shutdown_timeout`. Returns early if `is_cancelled`, which it polls on the calling
  // thread. The application should cease to write first.
  void drain(const std::function<bool()>& is_cancelled = {});
  // Makes all commits durable, fails pending waits with `closed`, runs the callbacks that are due,
  // and ends all threads. It waits for running callbacks, except for the one that calls it. Data in
  // memory stays readable. It may be called again, but not inside read() or transact().
  void stop();

 private:
  friend struct LocalClients;
  Node(std::shared_ptr<Runtime> runtime, std::string working_directory);
  Server& server() const;
  void release();

  std::string working_directory_;  // at open()
  std::unique_ptr<Server> server_;
  std::shared_ptr<redis::Listener> redis_;  // null without [redis]
};

}  // namespace rejoin::node
