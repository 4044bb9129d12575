// Finds the spaces in which an insertion may have met a compacted sequence
// (docs/internals/sequence.md#late-insertions). There are none with the default of
// `compact_after_removals`, which no run reaches.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "hosts/host.h"

namespace rejoin::simulation {

class LateInsertions {
 public:
  // Call it before the hub returns to its backup.
  void note_restore(const Host& hub, const std::string& space);
  void note_write(const Host& host, const std::string& space);
  // `peers` are the nodes on which the host can rebase. Returns whether a rebase may just have
  // moved elements.
  bool note_change(const Host& host, const std::string& space,
                   const std::vector<const Host*>& peers, bool has_lost_hub, Duration now);

  // Whether elements may have left the positions that their authors gave them.
  bool may_have_moved(const std::string& space) const { return moved_.contains(space); }
  // Whether other nodes may have had these elements, so that the order can need a repair.
  bool may_diverge(const std::string& space) const { return shared_.contains(space); }

 private:
  struct Rebases {
    std::uint64_t life = 0;
    std::uint64_t count = 0;
    Duration last_at{-1};
  };
  using ClocksByNodeAndSpace = std::map<std::pair<NodeIndex, std::string>, Clock>;

  ClocksByNodeAndSpace before_restores_;
  ClocksByNodeAndSpace before_changes_;
  std::map<NodeIndex, Rebases> rebases_;
  std::set<std::string> moved_;
  std::set<std::string> shared_;
};

}  // namespace rejoin::simulation
