// What a node remembers about the time across restarts (docs/internals/clocks.md).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

namespace rejoin::node {

// A clock from which the node has counted TTLs before it could verify it.
struct ProvisionalClock {
  std::uint32_t id = 0;
  std::int64_t millis = 0;                             // the time that it would show now
  std::optional<std::int64_t> correction_millis = {};  // unset: it has never been behind
  std::int64_t settled_millis = 0;  // its time when the correction became final; 0: not yet

  friend bool operator==(const ProvisionalClock&, const ProvisionalClock&) = default;
};

// Times are in milliseconds since 1970.
struct ClockRecord {
  std::int64_t trusted_millis = 0;   // this time has passed
  std::int64_t reported_millis = 0;  // the time according to the peers; 0: none has reported it
  std::int64_t jump_millis = 0;      // the size of the forward jump that is in doubt; 0: none
  std::int64_t doubted_millis = 0;   // for how long the node has run with that doubt
  bool is_confirmed = false;         // a peer has confirmed the trusted time

  std::int64_t ttl_origin_millis = 0;  // the time from which a TTL would count
  // The monotonic clock. The host resets it if the machine has rebooted since.
  std::optional<std::int64_t> monotonic_millis = {};
  bool stops_when_off = false;  // the wall clock is unverified, and may lack a battery
  std::vector<ProvisionalClock> provisional = {};

  friend bool operator==(const ClockRecord&, const ClockRecord&) = default;
};

}  // namespace rejoin::node
