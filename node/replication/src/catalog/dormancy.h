// Decides which spaces become dormant, and wakes those whose deadline has passed
// (docs/internals/dormant-spaces.md).
//
// Eviction is by second chance: a space that was used since its last turn gets another.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "catalog/loads.h"
#include "catalog/waker.h"

namespace rejoin::node {

class Dormancy : Part {
 public:
  struct Uses {
    Agenda& agenda;
    Catalog& catalog;
    DormantIndex& dormant;
    Driver& driver;
    const Loads& loads;
    const BatchQueue& log;
    PeerTable& peers;
    Waker& waker;
  };
  Dormancy(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void enable() { is_enabled_ = options().dormant_after > Micros{0}; }
  void on_durable() { drain_at_ = draining_.empty() ? never : now(); }
  // Whether so many spaces are awake that background work should wake no more.
  bool is_congested() const;
  // The number of the last row whose writes no peer was known to store.
  std::uint64_t last_unconfirmed() const { return last_unconfirmed_; }

  void tick();
  Micros deadline() const;
  std::vector<SuspendedSpace> take() { return std::exchange(suspended_, {}); }

 private:
  std::size_t awake_max() const;
  Micros shortest_turn() const;
  Micros next_turn() const;
  void keep_awake(OpenSpace& space);
  void defer_pinned(OpenSpace& space);
  Micros next_wake() const;
  void examine(SpaceId id);
  bool is_writing(const OpenSpace& space) const;
  void suspend(OpenSpace& space);
  DormantRow make_row(Step& step, const OpenSpace& space) const;
  void wake_due();

  const Uses uses_;
  bool is_enabled_ = false;
  // By the time of their next turn. They do not count against `awake_spaces_max`.
  std::multimap<Micros, SpaceId> pinned_;
  std::vector<SpaceId> draining_;  // their checkpoint is being written
  Micros drain_at_ = never;
  Micros last_pass_at_ = now();
  bool has_more_turns_ = false;  // the last pass ended early
  Micros wake_from_ = now() + options().exchange_interval;
  std::uint64_t last_unconfirmed_ = 0;
  std::vector<SuspendedSpace> suspended_;
};

}  // namespace rejoin::node
