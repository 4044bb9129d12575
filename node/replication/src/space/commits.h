// Local writes: applies them, logs them, and pushes them to peers once that is safe.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "tables.h"

namespace rejoin::node {

class Commits : Part {
 public:
  struct Uses {
    Broadcast& broadcast;
    Changes& changes;
    WallClocks& clocks;
    Collection& collection;
    Copies& copies;
    Expiry& expiry;
    Log& log;
    Membership& membership;
    OwnIds& own_ids;
    Peers& peers;
    Rebases& rebases;
    Retirement& retirement;
    Scheduler& scheduler;
    Sender& sender;
    Visibility& visibility;
  };
  Commits(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  Result<Committed> transact(SpaceReplica& space, const std::string& author,
                             const std::string& note,
                             const std::function<Status(Transaction&)>& write);
  // The same for a write that must not be refused, and whose author and note are valid.
  Result<Committed> commit(SpaceReplica& space, const std::string& author, const std::string& note,
                           const std::function<Status(Transaction&)>& write);
  // Commits an event that every node derives alike (Core::take_up).
  Result<Committed> take_up(SpaceReplica& space, const EventPtr& event);
  // The members that may run a release before 0.2.0, which cannot read a sorted set.
  std::set<std::string> earlier_members() const;
  void persisted(std::uint64_t ticket, const Status& outcome);

 private:
  const Uses uses_;

  Status check_writable(const SpaceReplica& space) const;
  Status check_sorted_set_support() const;
};

}  // namespace rejoin::node
