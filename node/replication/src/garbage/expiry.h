// Tells documents the time, and has them collect what all members agree has expired
// (rejoin/crdt/expiry.h). Spaces without expiries cost nothing between their changes.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>

#include "rejoin/crdt/expiry.h"
#include "tables.h"

namespace rejoin::node {

class Expiry : Part {
 public:
  struct Uses {
    Changes& changes;
    Commits& commits;
    Holdings& holdings;
    Membership& membership;
    Peers& peers;
    Registry& registry;
    Spaces& spaces;
    Timekeeper& timekeeper;
    Visibility& visibility;
  };
  Expiry(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void tell_time(SpaceReplica& space);
  void changed(SpaceReplica& space);
  void tick();
  Micros deadline() const { return deadline_; }

 private:
  const Uses uses_;

  struct State {
    Micros collect_from{0};
    Micros rest_until{0};  // unless the space changes, or another expiry passes
    Micros collect_at = never;
    std::optional<WallTime> next_expiry;
  };

  void on_close(const SpaceReplica& space) override;
  bool awaits_collection(const SpaceReplica& space) const;
  void visit(SpaceReplica& space);
  void plan(const SpaceReplica& space, State& state);
  void unplan(std::uint32_t index, State& state);
  void update_deadline();
  void collect(SpaceReplica& space, State& state);
  ExpiryMembers members_of(const SpaceReplica& space) const;

  std::map<std::uint32_t, State> spaces_;  // those that have expiries, by index
  std::set<std::pair<Micros, std::uint32_t>> collections_;
  std::set<std::pair<WallTime, std::uint32_t>> expiries_;
  WallTime told_{};  // the latest time that a document was told
  Micros deadline_ = never;
};

}  // namespace rejoin::node
