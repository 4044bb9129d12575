// Up to where every member has kept a space for so long that it has it for good.
#pragma once

#include <deque>
#include <optional>

#include "common/micros.h"
#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/hash.h"

namespace rejoin::node {

// A disk that fell back shows when its member reports less than before. So what all said to keep is
// stable when all say so again `patience` later.
class StableClock {
 public:
  // What all members, as they are now, said to keep.
  struct Kept {
    Clock clock;
    StateHash retired;    // what it left out then
    Micros at{0};         // when the last of them had
    Micros confirmed_at;  // when the one did that was not heard for the longest
  };

  const Clock& clock() const { return stable_; }
  // Nothing: one of them has not said so. True when there is more that is stable.
  bool advance(const std::optional<Kept>& kept, Micros patience);
  // When to look again, at intervals of this or more; `never` when nothing waits.
  Micros look_again(Micros now, Micros patience, Micros interval) const;
  // From when on the members' word would bring anything, while this is here; `never`: it is stable.
  Micros wants_word_at(const Clock& here, const StateHash& retired, Micros patience) const;
  // Another node has found this.
  void adopt(const Clock& stable) { stable_.join(stable); }
  // Nothing waits for it.
  void forget_candidates() { candidates_.clear(); }
  template <class Change>
  void for_each_clock(const Change& change) {
    change(stable_);
    for (Kept& kept : candidates_) change(kept.clock);
  }

 private:
  // Neither stable nor the last that was put aside.
  bool is_new(const Clock& clock, const StateHash& retired) const;

  static constexpr int candidates_max = 4;

  std::deque<Kept> candidates_;  // the oldest first
  Micros next_turn_ = never;     // when there is room in time for one more
  Clock stable_;
  StateHash stable_retired_;
};

}  // namespace rejoin::node
