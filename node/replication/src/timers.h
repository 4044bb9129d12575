// When something is due in a space.
#pragma once

#include <set>
#include <utility>

#include "tables.h"

namespace rejoin::node {

class Timers : Part {
 public:
  explicit Timers(Context& context) : Part(context) {}

  void set(const SpaceReplica& space, Micros when) {
    Timer& timer = spaces_[space];
    if (timer.at == when) return;
    if (timer.at != never) order_.erase({timer.at, space.index});
    timer.at = when;
    if (when != never) order_.emplace(when, space.index);
  }
  // By then at the latest.
  void hurry(const SpaceReplica& space, Micros when) {
    if (when < spaces_[space].at) set(space, when);
  }
  Micros deadline() const { return order_.empty() ? never : order_.begin()->first; }
  std::uint32_t first() const { return order_.begin()->second; }  // of spaces, by index

 private:
  void on_close(const SpaceReplica& space) override { set(space, never); }

  struct Timer {
    Micros at = never;
  };
  PerSpace<Timer> spaces_{context_};
  std::set<std::pair<Micros, std::uint32_t>> order_;
};

}  // namespace rejoin::node
