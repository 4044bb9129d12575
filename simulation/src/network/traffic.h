// What the links of real nodes would carry: messages in ZeroMQ's frames, encrypted by CURVE, over
// Linux's TCP and IPv4. scripts/bench plan holds it against real ones.
#pragma once

#include <map>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "rejoin/simulation/cluster.h"

namespace rejoin::simulation {

// Kinds beside those of messages.
inline constexpr std::string_view frames_kind = "encryption", headers_kind = "tcp_ip";

// Of one direction.
struct LinkBytes {
  std::vector<std::pair<std::string_view, std::uint64_t>> kinds;
  std::vector<std::uint64_t> days;  // what comes after the scenario's duration is in the last

  void add(std::string_view kind, std::uint64_t bytes);
  std::uint64_t sum() const;
};
using NodePair = std::pair<NodeIndex, NodeIndex>;  // from, to

class Traffic {
 public:
  explicit Traffic(const Scenario& scenario);

  // Of a message that is sent alone.
  static std::uint64_t on_the_wire(std::uint64_t bytes);

  void sent(NodePair link, const char* kind, std::uint64_t bytes, Duration now, Duration arrives);
  void repeated(NodePair link, std::uint64_t packet_bytes, Duration now);
  // The next message takes a new connection.
  void disconnected(NodePair link);

  std::map<NodePair, LinkBytes> links() const;
  std::uint64_t bytes() const { return bytes_; }

 private:
  struct Stream {
    LinkBytes carried;
    bool is_connected = false;
    Duration sent_at{-1};     // last; what is sent at one time shares segments
    std::uint64_t burst = 0;  // the bytes of that
    // When segments came, or will, that this side has yet to acknowledge.
    std::vector<Duration> to_acknowledge;
    bool answers_at_once = false;  // so TCP lets acknowledgements wait for the answer
  };
  void count(Stream& stream, std::string_view kind, std::uint64_t bytes, Duration now);
  void keep_connected(NodePair link, Stream& out, Stream& back, Duration now);
  void acknowledge(Stream& out, Duration now);

  Duration duration_;
  std::vector<bool> is_mobile_;
  std::vector<std::unordered_map<NodeIndex, Stream>> streams_;
  std::uint64_t bytes_ = 0;
};

}  // namespace rejoin::simulation
