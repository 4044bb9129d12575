// Carries published messages between nodes, in an ephemeral space.
//
// Each node writes to a ring of registers under its own name. A register holds a numbered packet of
// messages, and "head" holds the last number. A receiver reads the packets since the head that it
// saw last. So each message arrives at most once, and in its publisher's order.
//
// A receiver drops packets that are late, as after a partition. It compares their delay with the
// shortest one from that process, so the offset between the clocks cancels out. Each process starts
// with an empty packet for that purpose.
//
// A packet lists the writes that its node has made since the one before. The receiver delivers it
// after those, so that a subscriber can read what a message announces.
#pragma once

#include <atomic>
#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "redis/channels/causal_queue.h"
#include "redis/channels/packet_clock.h"
#include "redis/execution/mailbox.h"
#include "rejoin/node/space.h"

namespace rejoin::node::redis {

class Relay {
 public:
  using Deliver = std::function<void(std::string channel, std::string payload)>;

  // The space keeps about `bytes_max` of this node's packets.
  Relay(Space space, std::string node, Mailbox& mailbox, std::size_t bytes_max,
        std::chrono::milliseconds skew_max, CausalQueue::FindSpace find_database, Deliver deliver);

  // The largest channel name and payload together.
  static std::size_t message_bytes_max();
  void note_writes(const std::string& database, const Clock& writes);
  void add(std::string_view channel, std::string_view payload);
  void flush();

 private:
  struct Sent {
    std::int64_t number;
    std::int64_t time_ms;
    std::size_t bytes;
  };

  struct Packet {
    PacketTime time;
    Value bytes;
    std::vector<CausalToken> after;
    std::size_t header_bytes;
  };
  struct Sender {
    std::int64_t head = 0;
    std::int64_t process = 0;
    std::int64_t lag_min_ms = 0;  // this node's uptime on arrival, minus that in the packet
    std::unique_ptr<CausalQueue> queue = {};
  };

  std::string start_packet(const PacketTime& time);
  Status set_head(MapRef ring, const std::string& packet) const;
  Status write_packet(MapRef ring, const std::string& packet, std::int64_t now_ms);
  void receive();
  static std::vector<Packet> read_packets(const MapView& ring, Sender& sender);
  void drop_late(std::vector<Packet>& packets, Sender& sender) const;
  void deliver_packet(const Packet& packet) const;

  Space space_;
  const std::string node_;
  const std::size_t bytes_max_;
  const std::int64_t skew_ms_max_;
  Mailbox& mailbox_;
  const CausalQueue::FindSpace find_database_;
  const Deliver deliver_;
  PacketClock clock_;
  std::string unsent_;
  std::map<std::string, Clock> written_;  // since the last packet, by database
  std::int64_t head_;
  std::deque<Sent> sent_;
  std::size_t sent_bytes_ = 0;
  std::map<std::string, Sender> senders_;
  std::atomic<bool> is_receive_due_ = false;
  Subscription watch_;
};

}  // namespace rejoin::node::redis
