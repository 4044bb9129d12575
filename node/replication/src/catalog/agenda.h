// The spaces that have work to do, and when. It spares the node from visiting all spaces.
#pragma once

#include <set>
#include <utility>
#include <vector>

#include "catalog/catalog.h"
#include "replica/effects.h"

namespace rejoin::node {

class Agenda : Part {
 public:
  Agenda(Context& context, const Catalog& catalog) : Part(context), catalog_(catalog) {}

  void update(OpenSpace& space, const Effects& effects);  // after each step
  void remove(OpenSpace& space);

  // ---- Deadlines ----
  Micros deadline() const { return std::min(next_timer(), expiry_deadline_); }
  Micros next_timer() const { return timers_.empty() ? never : timers_.begin()->first; }
  OpenSpace& next_space() const { return *catalog_.find(timers_.begin()->second); }
  // The spaces in which an entry has expired or, if the wall clock was set back, all with expiries.
  std::vector<OpenSpace*> take_expired();
  void suspend_deadlines(OpenSpace& space);  // until its next step

  // ---- Outputs ----
  std::vector<OpenSpace*> take_unflushed();
  bool has_unbatched() const { return !unbatched_.empty(); }
  const std::vector<OpenSpace*>& unbatched() const { return unbatched_; }
  void join_batch(OpenSpace& space);
  std::vector<OpenSpace*> take_unbatched();
  void take_notices(std::vector<Notice>& notices);

 private:
  void set_timer(OpenSpace& space, Micros when);
  void set_expiry(OpenSpace& space, const std::optional<WallTime>& when);
  void update_expiry_deadline();
  WallTime wall_time() const { return WallTime(std::chrono::milliseconds(wall_millis())); }

  const Catalog& catalog_;
  std::set<std::pair<Micros, SpaceId>> timers_;
  std::set<std::pair<WallTime, SpaceId>> expiries_;
  Micros expiry_deadline_ = never;
  WallTime latest_wall_time_{};  // that any document may have been told
  std::vector<OpenSpace*> unflushed_;
  std::vector<OpenSpace*> unbatched_;
  std::vector<OpenSpace*> unreported_;
};

}  // namespace rejoin::node
