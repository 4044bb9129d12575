// What a commit needs to know about the node. All leases share it, and end when it is outdated.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "core/lease.h"
#include "rejoin/crdt/clock_doubt.h"
#include "time/trusted_time.h"

namespace rejoin::node {

struct Lease::Terms {
  // Wall clocks that differ by no more than so many milliseconds count as the same.
  static constexpr ClockBase clock_tolerance = 20;

  // These change whenever something does that the terms depend on.
  struct Versions {
    std::uint64_t keys = 0;
    std::uint64_t ownership = 0;
    bool is_log_full = false;

    friend bool operator==(const Versions&, const Versions&) = default;
  };

  Versions versions;
  ClockBase clock = 0;
  ClockDoubt doubt;
  // What a lease may commit and load before the core must see it.
  std::size_t commit_bytes_max = 0;
  std::size_t loaded_bytes_max = 0;
  mutable std::atomic<bool> is_current = true;
};

}  // namespace rejoin::node
