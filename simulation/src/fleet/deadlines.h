// Checks that no entry is deleted before its true deadline while one clock at a time is wrong.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "hosts/host.h"
#include "rejoin/simulation/scenario.h"

namespace rejoin::simulation {

class Deadlines {
 public:
  // It checks nothing unless the scenario's only clock faults are jumps that are corrected.
  explicit Deadlines(const Scenario& scenario);

  // Call it regularly with all hosts.
  void observe(const std::vector<Host*>& hosts, Duration interval);
  // The node has lost its disk, or has returned to an older one, and cannot correct its TTLs.
  void forget(NodeIndex node);
  // The host has just given a new entry a TTL.
  void add(const Host& host, const std::string& space, const Path& entry, const Dot& write,
           Duration deadline);
  void note_erasure(const std::string& space, const Path& entry);

  // Describes an entry that the host has deleted too early.
  std::optional<std::string> check(const Host& host, const std::string& space, Duration now);
  std::uint64_t checks() const { return checks_; }  // of entries that a wrong clock was hiding

 private:
  struct Entry {
    Path path;
    Dot write;
    Duration deadline;
    std::optional<NodeIndex> corrector;  // the writer, if the TTL is provisional
  };

  bool is_active_;
  std::map<std::string, std::vector<Entry>> spaces_;
  std::map<NodeIndex, Duration> alone_for_;  // while their clock is ahead
  std::uint64_t checks_ = 0;
};

}  // namespace rejoin::simulation
