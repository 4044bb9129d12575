// What a node remembers about the time across restarts (docs/internals/clocks.md).
#pragma once

#include <cstdint>

namespace rejoin::node {

// Times are in milliseconds since 1970.
struct ClockRecord {
  std::int64_t trusted_millis = 0;   // this time has passed
  std::int64_t reported_millis = 0;  // the time according to the peers; 0: none has reported it
  std::int64_t jump_millis = 0;      // the size of the forward jump that is in doubt; 0: none
  std::int64_t doubted_millis = 0;   // for how long the node has run with that doubt
  bool is_confirmed = false;         // a peer has confirmed the trusted time

  friend bool operator==(const ClockRecord&, const ClockRecord&) = default;
};

}  // namespace rejoin::node
