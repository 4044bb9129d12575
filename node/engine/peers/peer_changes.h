// Changes who the peers of a running node are, and takes up its configuration again (reload).
#pragma once

#include <mutex>
#include <string>

#include "engine/network_thread.h"
#include "rejoin/api/options.h"

namespace rejoin::node {

// Thread-safe.
class PeerChanges {
 public:
  // `options`, those of the node, are changed on the network thread, with the core's lock held.
  PeerChanges(NodeOptions& options, SharedCore& core, Contacts& contacts, NetworkThread& network,
              LogQueue& log);

  Status connect(const std::string& peer, const std::string& endpoint);
  // Node::reload. `servers` takes up their part of options that are valid, or nothing.
  using TakeUp = std::function<Status(const NodeOptions&)>;
  Status reload(const Result<NodeOptions>& options, const TakeUp& servers);
  // Node::remove_member.
  Status remove_member(const std::string& member, const std::string& author);

 private:
  Status take_up(NodeOptions wanted, const TakeUp& servers);
  Status set_rules(const CoreOptions& rules);
  Status take_up_keys(const transport::ZmqOptions& keys, const NodeOptions& wanted);
  void take_up_peers(transport::ZmqTransport& transport, const NodeOptions& wanted);

  NodeOptions& options_;
  SharedCore& core_;
  Contacts& contacts_;
  NetworkThread& network_;
  LogQueue& log_;
  std::mutex reload_mutex_;  // one reload() at a time
};

}  // namespace rejoin::node
