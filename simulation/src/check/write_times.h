// Checks that the timestamps of one node's writes increase, and stay close to its wall clock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "rejoin/crdt/hybrid_time.h"

namespace rejoin::simulation {

class WriteTimes {
 public:
  // The node's wall clock, and the lead that its configuration tolerates, in milliseconds.
  struct Wall {
    std::uint64_t now = 0;
    std::uint64_t ahead_max = 0;
  };
  // The bounds on the timestamps in a copy of the node's disk.
  struct Bounds {
    std::uint64_t latest_wall = 0;
    std::uint64_t limit = 0;
  };

  // Returns the reason if the node must not write at `time`.
  std::optional<std::string> check(HybridTime time, Wall wall) const;

  void note_write(HybridTime time, Wall wall);  // in a durable space
  void note_jump(Wall before, Wall after);
  void note_reset(Wall wall);            // the node has reported that its clock is correct again
  void note_config_change(Wall former);  // the disk keeps the timestamps that `former` allowed
  void restart_from(HybridTime last_on_disk) { last_ = last_on_disk; }
  HybridTime last() const { return last_; }

  Bounds bounds(Wall wall) const;
  void adopt(Bounds of_copied_disk);

 private:
  HybridTime last_;
  // At some time since the last write, the node was allowed to reset its hybrid clock.
  bool was_ahead_ = false;
  Bounds earlier_;  // from before the last jump, configuration change or disk copy
};

}  // namespace rejoin::simulation
