// The servers of one node: the admin socket, HTTP, and the metrics address.
#pragma once

#include <memory>
#include <mutex>
#include <string>

#include "server/io/event_loop.h"
#include "server/state/server_state.h"

namespace rejoin::node {

// Thread-safe, except for open(), drain() and close().
class Server : public ServerState {
 public:
  Server(NodeHandle node, NodeOptions options, Engine engine)
      : ServerState(std::move(node), std::move(options), std::move(engine),
                    [this] { wake_connections(); }) {}

  Status open();  // listens where the options say; after a first reload()
  void close();
  // Instead of open(), for a caller that provides the connections. Any Host header is accepted.
  void open_simulated(std::string process_id);
  Task<> serve_http(Connection& client);
  // Returns a socket that speaks the protocol of the admin socket, even if the node has none. The
  // node waits for its reader without a time limit. Unless `may_watch`, it refuses the commands
  // that leave state on a connection.
  Result<Descriptor> connect_local(bool may_watch);
  // Refuses new requests, and ends watches and long polls. Returns whether the running requests
  // have finished; call it until they have.
  bool drain();

 private:
  void start_loop(std::unique_ptr<EventLoop> loop);
  void wake_connections();

  bool has_admin_socket_ = false;
  std::mutex mutex_;
  std::unique_ptr<EventLoop> loop_;
  bool is_closed_ = false;
};

}  // namespace rejoin::node
