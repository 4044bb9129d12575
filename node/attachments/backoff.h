// A timer whose pauses double, so that hopeless attempts cost an idle link next to nothing.
#pragma once

#include <algorithm>
#include <chrono>

#include "attachments/host.h"

namespace rejoin::node::attachments {

inline constexpr Micros backoff_max = std::chrono::hours(1);

class Backoff {
 public:
  explicit Backoff(Micros first) : first_(first), pause_(first) {}

  Micros due() const { return due_; }
  void stop() { due_ = never; }
  // Does nothing if the timer is running.
  void start(Micros now) {
    if (due_ != never) return;
    due_ = now + pause_;
    pause_ = std::min(2 * pause_, backoff_max);
  }
  // Continues a backoff that began before the space was dormant.
  void postpone(Micros now, Micros pause) {
    if (due_ == never) return;
    due_ = std::max(due_, now + pause);
    pause_ = std::max(pause_, pause);
  }
  // Something has changed, so the next attempt may succeed.
  void reset(Micros now) {
    pause_ = first_;
    if (due_ != never) due_ = std::min(due_, now + first_);
  }

 private:
  Micros first_;
  Micros pause_;
  Micros due_ = never;
};

}  // namespace rejoin::node::attachments
