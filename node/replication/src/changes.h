// What has changed in each space since that was taken: for the application, and for the parts that
// go by it.
#pragma once

#include <vector>

#include "tables.h"

namespace rejoin::node {

class Changes : Part {
 public:
  struct Uses {
    Census& census;
    Collection& collection;
    Exchange& exchange;
    Expiry& expiry;
    Membership& membership;
    OwnIds& own_ids;
    Peers& peers;
    Registry& registry;
    Removals& removals;
    Retirement& retirement;
    Succession& succession;
  };
  Changes(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void state(SpaceReplica& space);  // and with it the clock
  void shown(SpaceReplica& space);  // what readers see alone: something has expired
  // The clock, or what of it is durable.
  void clock(SpaceReplica& space);
  // What a peer holds, or whose ids are whose: only for those who wait.
  void progressed(SpaceReplica& space);
  void take(std::vector<Notice>& notices);

 private:
  const Uses uses_;

  void on_close(const SpaceReplica& space) override { std::erase(told_of_, &space); }

  struct State {
    bool changed = false;
    bool progressed = false;
  };
  PerSpace<State> spaces_{context_};
  std::vector<SpaceReplica*> told_of_;
};

}  // namespace rejoin::node
