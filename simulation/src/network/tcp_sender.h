// One direction of a connection, as Linux has it (RFC 6298, RFC 8985): without an acknowledgement
// it probes, then times out, and sends nothing new until one comes. So a gap in one direction of a
// link holds up the other.
#pragma once

#include <algorithm>
#include <deque>
#include <utility>

#include "rejoin/simulation/deployment.h"

namespace rejoin::simulation {

class TcpSender {
 public:
  explicit TcpSender(Duration round_trip) : smoothed_(round_trip), scatter_(round_trip / 2) {}

  // When what is written now goes to the link.
  Duration release(Duration now) {
    released_ = std::max(released_, now);
    for (; !flight_.empty(); flight_.pop_front()) {
      const auto [sent, acknowledged] = flight_.front();
      const Duration probe = std::min(timeout(), 2 * smoothed_ + timeout_min);
      if (acknowledged > released_ && released_ <= std::max(sent, heard_) + probe + timeout())
        break;
      heard_ = acknowledged;
      released_ = std::max(released_, heard_);
      const Duration error = acknowledged - sent - smoothed_;
      scatter_ += (std::chrono::abs(error) - scatter_) / 4;
      smoothed_ += error / 8;
    }
    return released_;
  }

  // Of what was just released. Gives how often a segment is repeated until then.
  std::uint64_t acknowledged_at(Duration time) {
    const Duration since = flight_.empty() ? released_ : std::max(released_, flight_.back().second);
    flight_.emplace_back(released_, std::max(time, since));
    std::uint64_t repeats = 0;
    for (Duration wait = timeout(); wait < time - since; wait *= 2) ++repeats;
    return repeats;
  }

 private:
  static constexpr Duration timeout_min = std::chrono::milliseconds(200);
  Duration timeout() const { return smoothed_ + std::max(timeout_min, 4 * scatter_); }

  Duration smoothed_, scatter_, released_{0}, heard_{0};
  std::deque<std::pair<Duration, Duration>> flight_;  // sent, acknowledged
};

}  // namespace rejoin::simulation
