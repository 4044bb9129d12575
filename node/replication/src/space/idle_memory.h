// What spaces hold in memory for nobody: events that all peers have, cells at which nobody looks.
#pragma once

#include <cstddef>

#include "tables.h"

namespace rejoin::node {

class IdleMemory : Part {
 public:
  struct Uses {
    Holdings& holdings;
    Membership& membership;
    Peers& peers;
    Spaces& spaces;
    Visibility& visibility;
  };
  IdleMemory(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Some milliseconds of what is due: others wait meanwhile. Gives how many bytes that freed; 0
  // when nothing more is due in this second.
  std::size_t free_some();

 private:
  const Uses uses_;

  struct State {
    std::size_t parts_due = 0;      // of the document, to be looked at
    std::size_t cells = 0;          // when these became due
    std::size_t cells_at_rest = 0;  // when it last came to rest, or fewer since
    std::size_t quick_passes = 0;   // since it stopped growing
  };

  void plan(const SpaceReplica& space);
  std::size_t pack_cells(SpaceReplica& space, std::size_t bytes_max);
  std::size_t drop_events(SpaceReplica& space, std::size_t bytes_max);

  PerSpace<State> spaces_{context_};
  Micros plan_at_{0};
};

}  // namespace rejoin::node
