#include "check/write_times.h"

#include <algorithm>

namespace rejoin::simulation {
namespace {

bool is_beyond_tolerance(std::uint64_t millis, WriteTimes::Wall wall) {
  return millis > wall.now + wall.ahead_max;
}

}  // namespace

std::optional<std::string> WriteTimes::check(HybridTime time, Wall wall) const {
  // The node may have reset its clock earlier, although the wall clock has come closer since.
  const bool may_restart = was_ahead_ || is_beyond_tolerance(last_.millis(), wall);
  if (time <= last_ && !may_restart) return "but had already written at " + last_.to_string();
  // The logical part may overflow into the next millisecond.
  if (const std::uint64_t limit = bounds(wall).limit; time.millis() > limit + 1) {
    return "although its wall clock allows at most " + std::to_string(limit) + " ms";
  }
  return std::nullopt;
}

void WriteTimes::note_write(HybridTime time, Wall wall) {
  last_ = time;
  was_ahead_ = is_beyond_tolerance(time.millis(), wall);
}

void WriteTimes::note_jump(Wall before, Wall after) {
  earlier_.latest_wall = bounds(before).latest_wall;
  was_ahead_ |= is_beyond_tolerance(last_.millis(), after);
}

// Internal writes, which note_write() does not see, can also take the hybrid clock far ahead.
void WriteTimes::note_reset(Wall wall) {
  was_ahead_ |= is_beyond_tolerance(earlier_.latest_wall, wall);
}

void WriteTimes::note_config_change(Wall former) { earlier_.limit = bounds(former).limit; }

WriteTimes::Bounds WriteTimes::bounds(Wall wall) const {
  const std::uint64_t latest = std::max(earlier_.latest_wall, wall.now);
  return {latest, std::max(earlier_.limit, latest + wall.ahead_max)};
}

void WriteTimes::adopt(Bounds of_copied_disk) {
  earlier_.latest_wall = std::max(earlier_.latest_wall, of_copied_disk.latest_wall);
  earlier_.limit = of_copied_disk.limit;
}

}  // namespace rejoin::simulation
