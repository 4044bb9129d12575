// A timer whose pauses double, so that hopeless attempts cost an idle link next to nothing.
#pragma once

#include <algorithm>
#include <chrono>

#include "attachments/host.h"

namespace rejoin::node::attachments {

class Backoff {
 public:
  explicit Backoff(Micros first) : first_(first), pause_(first) {}

  Micros due() const { return due_; }
  void stop() { due_ = never; }
  // Does nothing if the timer is running.
  void start(Micros now) {
    if (due_ != never) return;
    due_ = now + pause_;
    pause_ = std::min<Micros>(2 * pause_, std::chrono::hours(1));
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
