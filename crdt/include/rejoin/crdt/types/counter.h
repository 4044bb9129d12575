// A counter that many replicas increase and decrease, and that can be set and reset.
//
// Reads as what it was last set to, 0 at first, and all increments that no later set or reset has
// seen. Setting and resetting take away exactly what their replica had seen: increments made
// concurrently survive them, and two that are concurrent take away the same increments once. Of two
// concurrent sets the later one counts. Removing a subtree resets the counters in it.
//
// Example: the counter is 5 at replicas A and B. A resets it while B adds 1. Both read 1. Then both
// set it to 100 while C adds 2. All read 102.
//
// One entry a replica: (sequence, total since its first increment) with the (sequence, total) up to
// which a reset has seen it. Both pairs only grow in sequence, so entries join pairwise by the
// greater sequence. What it was set to is a register below it.
#pragma once

#include <cstdint>

#include "rejoin/crdt/types/cell.h"

namespace rejoin {

class CounterView : public View {
 public:
  using View::View;
  // Of any number under its name, rounded towards zero. Saturates at the bounds of int64.
  std::int64_t value() const;
};

class CounterRef : public CounterView {
 public:
  using CounterView::CounterView;
  // `out_of_range` when this replica's own total would pass int64; nothing is written then. Adding
  // 0 creates the counter if it does not exist, and is otherwise nothing. It adds to any number under
  // the name, also one that was assigned to a register.
  Status add(std::int64_t amount);
  // Makes it say `value`.
  Status set(std::int64_t value);
  Status reset();  // nothing when the counter does not exist
};

}  // namespace rejoin
