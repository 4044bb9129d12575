// Shares the numbers of subscribers between nodes, in the ephemeral space of the messages.
//
// A process writes one register per channel, at /rejoin.subscribers/NODE/PROCESS/CHANNEL. After a
// restart, peers return the counts of the previous process, and the node then removes them.
#pragma once

#include <atomic>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "redis/execution/mailbox.h"
#include "rejoin/node/node_handle.h"
#include "rejoin/node/space.h"

namespace rejoin::node::redis {

class SubscriberCounts {
 public:
  SubscriberCounts(NodeHandle node, Space space, Mailbox& mailbox);

  void set(std::string_view channel, std::size_t count);  // of this node
  void flush();

  // The subscribers of each channel on the other reachable nodes. No space may be locked.
  std::vector<std::size_t> elsewhere(std::span<const std::string_view> channels) const;

 private:
  using CountsByNode = std::map<std::string, std::vector<std::size_t>>;

  void remove_earlier_processes();
  CountsByNode read_others(std::span<const std::string_view> channels) const;

  NodeHandle node_;
  Space space_;
  const std::string process_;
  std::map<std::string, std::size_t> unsent_;  // by stored name
  std::atomic<bool> is_check_due_ = false;
  Subscription watch_;
};

}  // namespace rejoin::node::redis
