// Tells documents the time, and has them collect what all members agree has expired
// (rejoin/crdt/expiry.h). Spaces without expiries cost nothing between their changes.
#pragma once

#include <map>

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
    Spaces& spaces;
  };
  Expiry(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void tell_time(SpaceReplica& space);
  void changed(SpaceReplica& space);
  void tick();
  Micros deadline() const { return deadline_; }

 private:
  const Uses uses_;

  void on_close(const SpaceReplica& space) override { collect_from_.erase(space.index); }

  void plan(const SpaceReplica& space, Micros collect_from);
  // Gives the pause until the next time.
  Micros collect(SpaceReplica& space);
  ExpiryMembers members_of(const SpaceReplica& space) const;

  std::map<std::uint32_t, Micros> collect_from_;  // of the spaces that have expiries, by index
  Micros deadline_ = never;
};

}  // namespace rejoin::node
