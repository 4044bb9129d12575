// What has changed in each space since that was taken: for the application, and for the parts that
// go by it.
#pragma once

#include <vector>

#include "tables.h"

namespace rejoin::node {

class Changes : Part {
 public:
  Changes(Parts& parts, Context& context) : Part(parts, context) {}

  void state(SpaceReplica& space);  // and with it the clock
  void shown(SpaceReplica& space);  // what readers see alone: something has expired
  // The clock, or what of it is durable.
  void clock(SpaceReplica& space);
  // What a peer holds, or whose ids are whose: only for those who wait.
  void progressed(SpaceReplica& space);
  void take(std::vector<Notice>& notices);

 private:
  struct State {
    bool changed = false;
    bool progressed = false;
  };
  PerSpace<State> spaces_;
  std::vector<SpaceReplica*> told_of_;
};

}  // namespace rejoin::node
