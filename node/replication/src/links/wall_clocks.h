// Detects wrong wall clocks by comparing those of this node and its reachable peers.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "catalog/driver.h"
#include "links/hellos.h"

namespace rejoin::node {

// A sample of a node's wall clock. `base` is its time minus the local monotonic time, in ms. It
// changes only if that wall clock jumps or drifts, and is independent of the local wall clock.
struct ShownClock {
  std::string node;
  std::int64_t base;
};
// Returns the clocks that disagree with the median, if a majority agrees with it. Otherwise
// returns, as uncertain, those ahead of the slowest, because their writes win last-writer-wins
// conflicts. `clocks` must not be empty.
std::vector<ClockFlaw> judge(std::vector<ShownClock> clocks, std::chrono::milliseconds apart_max);

class WallClocks : Part {
 public:
  struct Uses {
    const Catalog& catalog;
    DormantIndex& dormant;
    Driver& driver;
    Hellos& hellos;
    PeerTable& peers;
  };
  WallClocks(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Records the time that a peer reports. `asked`: it came with the answer to a challenge, so it is
  // recent.
  void note(const Peer& peer, std::uint64_t wall_millis, bool asked);
  // If the local clock has jumped or drifted, announces it to the peers and compares again. Also
  // corrects provisional TTLs, before an input can find them expired.
  void watch_own();
  // Confirms the local clock if it matches the latest event of another node in this space, and no
  // reachable peer contradicts it.
  void compare_with_events(const Replica& space);

  std::vector<ClockFlaw> wrong(Now at) const;
  std::vector<std::string> repaired(Now at) const;

 private:
  const Uses uses_;

  struct Told {
    Micros right_since = never;
    std::string what;  // the text for repaired()
    bool is_certain = false;
  };
  void judge_all();
  void tell(const std::string& node, bool is_right, const std::string& what);
  // Whether a clock with this base is within `clock_ahead_max` of the local one.
  bool shows_same(std::int64_t base) const;
  // Peers agree with the local wall clock. If it was ahead before, the hybrid clock returns to it.
  void confirm();

  std::map<std::string, Told> told_;      // by node, once its clock was reported
  std::optional<std::int64_t> own_told_;  // the local base at the last announcement
};

}  // namespace rejoin::node
