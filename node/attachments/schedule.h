// The timers of a space's attachments, which are stored so that they continue after dormancy. If
// the file is lost or outdated, work is repeated or delayed.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "attachments/files.h"
#include "attachments/host.h"
#include "rejoin/crdt/hash.h"

namespace rejoin::node::attachments {

inline constexpr const char* schedule_file = "schedule";

// Times are by the wall clock, in milliseconds. A state is Holdings::state().
struct Schedule {
  StateHash scanned = {};  // a state in which all attachments were referenced
  std::uint64_t scan_at = 0;
  std::uint64_t marked_by = 0;  // the process that set the stability mark of the candidates

  StateHash stalled = {};  // a state in which a fetch or an eviction had to wait for a peer
  std::uint64_t stalled_since = 0;
  std::uint64_t retry_at = 0;

  friend bool operator==(const Schedule&, const Schedule&) = default;
};

inline std::uint64_t wall_after(std::uint64_t wall, Micros pause) {
  const auto millis = std::chrono::ceil<std::chrono::milliseconds>(pause);
  return wall + static_cast<std::uint64_t>(millis.count());
}

// Between 0 and `most`, because the wall clock may have jumped.
inline Micros time_until(std::uint64_t time, std::uint64_t wall, Micros most) {
  if (time >= wall_after(wall, most)) return most;
  return std::chrono::milliseconds(time - std::min(time, wall));
}

Status save_schedule(Files& files, const Schedule& schedule);
Schedule load_schedule(Files& files);  // empty if the file is missing or damaged

}  // namespace rejoin::node::attachments
