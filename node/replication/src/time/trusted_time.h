// Decides how far a node can rely on its wall clock (docs/internals/clocks.md). It has no
// references to other parts, so a copy can answer a question about a later time.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "core/core.h"
#include "rejoin/crdt/clock_doubt.h"

namespace rejoin::node {

// A wall clock minus this node's monotonic clock, in milliseconds. It is constant unless the wall
// clock jumps.
using ClockBase = std::int64_t;
ClockBase base_of(Now now);
std::int64_t monotonic_millis(Now now);
// The two clocks are read one after the other, and rounded.
inline constexpr std::int64_t clock_tolerance_millis_min = 1000;

// A summary of the clocks of the connected peers.
struct PeerTimes {
  ClockBase own = 0;        // this node's clock when they answered
  ClockBase reached = 0;    // most clocks have reached this time, provided that this node's has
  ClockBase reported = 0;   // their median, or the earlier one of two medians
  std::size_t members = 0;  // if there are any, `reported` ignores the devices
  std::size_t devices = 0;
};

class TrustedTime {
 public:
  TrustedTime(const CoreOptions& options, Now now);

  // Substitutes for a missing record.
  void note_stored_write(std::uint64_t wall_millis);
  void advance(Now now, const std::optional<PeerTimes>& peers);

  // ---- As of the last advance() ----

  // The latest time that is known to have passed. It is never ahead of the wall clock.
  std::uint64_t millis() const;
  ClockDoubt doubt(bool has_peers) const;
  // The clock from which relative TTLs count, and whether it may yet turn out to be behind.
  ClockBase ttl_origin(bool has_peers) const;
  bool may_be_behind(bool has_peers) const {
    return has_peers ? !has_agreed_ : leads(trusted_, own_);
  }
  std::optional<ClockFlaw> describe(const std::string& node, bool has_peers) const;
  ClockRecord record() const;
  // Whether the record differs from an earlier one by more than the time that has passed.
  bool has_changed(const ClockRecord& earlier) const;
  bool is_same_time(ClockBase a, ClockBase b) const { return !leads(a, b) && !leads(b, a); }

 private:
  bool leads(ClockBase a, ClockBase b) const { return a - b > tolerance_; }
  bool is_behind(bool has_peers) const { return has_peers && reported_ && leads(*reported_, own_); }
  std::int64_t wall() const { return own_ + monotonic_; }
  void accept_clock();
  void compare_with(const PeerTimes& peers);
  void note_reported(const PeerTimes& peers);
  void wait_out_jump(std::int64_t elapsed);

  std::int64_t tolerance_;
  std::int64_t doubt_period_;
  bool has_record_;
  bool is_restored_;
  std::uint64_t last_stored_write_ = 0;

  std::int64_t monotonic_;
  ClockBase own_;
  ClockBase trusted_;
  bool is_confirmed_ = false;
  bool is_contradicted_ = false;  // most of the connected clocks are earlier than this node's

  std::int64_t jump_ = 0;  // as in ClockRecord
  std::int64_t doubted_ = 0;
  std::int64_t steady_from_;  // the monotonic time of the start, last jump or last contradiction

  std::optional<ClockBase> reported_;
  bool is_report_current_ = false;  // it reached this process, so no downtime is missing from it
  bool has_agreed_ = false;         // a report has matched the clock in this process
};

}  // namespace rejoin::node
