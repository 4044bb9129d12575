// Timestamps from which a receiver can tell a packet's age, although wall clocks disagree.
#pragma once

#include <chrono>
#include <cstdint>

namespace rejoin::node::redis {

struct PacketTime {
  std::int64_t process = 0;  // identifies the sender's process
  std::int64_t wall_ms = 0;
  std::int64_t uptime_ms = 0;
};

// The clocks of this process.
class PacketClock {
 public:
  PacketClock() : last_{.process = wall_clock().count(), .wall_ms = wall_ms()} {}

  std::int64_t process() const { return last_.process; }  // its start, in microseconds since 1970
  static std::int64_t wall_ms() { return wall_clock() / std::chrono::milliseconds(1); }
  std::int64_t uptime_ms() const {
    return (std::chrono::steady_clock::now() - start_) / std::chrono::milliseconds(1);
  }

  // The uptime in a stamp must not fall behind a receiver's, or packets would seem late from then
  // on. So it includes any suspension of the machine, and gains more than clocks drift.
  PacketTime stamp() {
    constexpr std::int64_t ms_per_gained_ms = 1000;
    const std::int64_t wall = wall_ms();
    const std::int64_t steady = uptime_ms();
    const std::int64_t missed = (wall - last_.wall_ms) - (steady - last_.uptime_ms);
    if (missed > rounding_ms) missed_ms_ += missed;
    last_.wall_ms = wall;
    last_.uptime_ms = steady;
    return {last_.process, wall, steady + missed_ms_ + steady / ms_per_gained_ms};
  }

 private:
  static constexpr std::int64_t rounding_ms = 2;

  static std::chrono::microseconds wall_clock() {
    return std::chrono::floor<std::chrono::microseconds>(
        std::chrono::system_clock::now().time_since_epoch());
  }

  const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  PacketTime last_;
  std::int64_t missed_ms_ = 0;
};

}  // namespace rejoin::node::redis
