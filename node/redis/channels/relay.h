// Carries published messages between nodes, in an ephemeral space.
//
// Each node writes to a ring of registers under its own name. A register holds a numbered packet of
// messages, and "head" holds the last number. A receiver reads the packets since the head that it
// saw last. So each message arrives at most once, and in its publisher's order.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <string>

#include "redis/execution/mailbox.h"
#include "rejoin/node/space.h"

namespace rejoin::node::redis {

class Relay {
 public:
  using Deliver = std::function<void(std::string channel, std::string payload)>;

  // The space keeps about `bytes_max` of this node's packets.
  Relay(Space space, std::string node, Mailbox& mailbox, std::size_t bytes_max, Deliver deliver);

  // The largest channel name and payload together.
  static std::size_t message_bytes_max();
  void add(std::string_view channel, std::string_view payload);
  void flush();

 private:
  struct Sent {
    std::int64_t number;
    std::int64_t time_ms;
    std::size_t bytes;
  };

  Status write_packet(MapRef ring, const std::string& packet, std::int64_t now_ms);
  void receive();
  void deliver_packet(std::string_view packet, std::int64_t number) const;

  Space space_;
  const std::string node_;
  const std::size_t bytes_max_;
  const Deliver deliver_;
  std::string unsent_;
  std::int64_t head_;
  std::deque<Sent> sent_;
  std::size_t sent_bytes_ = 0;
  std::map<std::string, std::int64_t> heads_;  // of the other nodes
  std::atomic<bool> is_receive_due_ = false;
  Subscription watch_;
};

}  // namespace rejoin::node::redis
