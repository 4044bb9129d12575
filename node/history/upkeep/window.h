// Moves the window of a space's history on: lets go what is older, a bounded part at a time, and
// asks for the checkpoints that it needs for that. It has no thread and no clock of its own
// (upkeep.h has).
#pragma once

#include <chrono>
#include <string>

#include "history/archive/archive.h"

namespace rejoin::node::history {

class Window {
 public:
  using Micros = std::chrono::microseconds;

  // `space` of this archive, which may keep everything.
  Window(Archive& archive, std::string space) : archive_(archive), space_(std::move(space)) {}

  // Does a bounded part of what there is to do. What the storage is asked for now. The age of
  // events is measured from the trusted time.
  Result<Archive::Checkpoint> work(Micros now, HybridTime wall, HybridTime trusted);
  // When work() wants to be called next; Micros::max() when never, until look_again().
  Micros due() const { return due_; }
  // The policy may have changed, or something came without its events.
  void look_again() { due_ = Micros{0}; }

 private:
  Archive& archive_;
  const std::string space_;
  Micros due_{0};
  Micros asked_at_{-1};
};

}  // namespace rejoin::node::history
