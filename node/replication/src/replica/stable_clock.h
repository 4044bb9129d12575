// The writes that every member has stored for a whole grace period.
#pragma once

#include <deque>
#include <optional>

#include "common/micros.h"
#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/hash.h"

namespace rejoin::node {

// A disk that lost writes shows when its member stores less than before. A clock that all members
// store is therefore only a candidate, and becomes stable when that is proved again `patience`
// later.
class StableClock {
 public:
  // A proof that all current members store a clock.
  struct Kept {
    Clock clock;
    StateHash retired;    // of the ids that the clock omits
    Micros at{0};         // when the proof was complete
    Micros confirmed_at;  // every member stored the clock at this time or later

    template <class Codec>
    void transcode(Codec& codec) {
      codec(clock, retired, at, confirmed_at);
    }
  };

  const Clock& clock() const { return stable_; }
  template <class Codec>
  void transcode(Codec& codec) {
    codec(stable_, stable_retired_, candidates_);
  }
  // `kept` is the new proof, if any. Returns whether the stable clock advanced.
  bool advance(const std::optional<Kept>& kept, Micros patience);
  // When to call advance() again, at least `interval` from now; `never` without candidates.
  Micros look_again(Micros now, Micros patience, Micros interval) const;
  // The earliest time at which a proof would help to make `here` stable; `never` if it is.
  Micros next_proof_at(const Clock& here, const StateHash& retired, Micros patience) const;
  void adopt(const Clock& stable) { stable_.join(stable); }  // from another node
  void forget_candidates() { candidates_.clear(); }
  template <class Change>
  void for_each_clock(const Change& change) {
    change(stable_);
    for (Kept& kept : candidates_) change(kept.clock);
  }

 private:
  // Whether it differs from the newest candidate or, without one, from the stable clock.
  bool is_new(const Clock& clock, const StateHash& retired) const;

  static constexpr int candidates_max = 4;  // evenly spread over `patience`

  std::deque<Kept> candidates_;  // the oldest first
  Micros next_turn_ = never;     // when the next candidate is accepted
  Clock stable_;
  StateHash stable_retired_;
};

}  // namespace rejoin::node
