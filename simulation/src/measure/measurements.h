// What one run of a deployment has shown.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "measure/histogram.h"
#include "network/places.h"
#include "network/traffic.h"
#include "rejoin/simulation/run.h"

namespace rejoin::simulation {

// From a commit until another node shows it.
struct Delays {
  Histogram all;
  Histogram connected;  // no fault kept the two apart meanwhile
  std::uint64_t never = 0;

  void add(const Delays& other);
};

// A fault that kept nodes apart, and what came after its end.
struct Cut {
  enum class Outcome { open, agreed, still_apart, cut_again };
  PlannedFault fault;
  Outcome outcome = Outcome::open;
  Duration took{0};          // from its end until that
  std::uint64_t behind = 0;  // the most commits that a node lacked then
};

// Of two concurrent writes of a register, the earlier one had the later time.
struct ClockWins {
  std::uint64_t count = 0;
  std::string path;  // of the first case
  Duration winner_at{0}, loser_at{0};
};

// The most over a run.
struct Footprint {
  std::uint64_t disk = 0, memory = 0;
  Duration clock_error{0};  // either way
};

// One of the equal parts of a run.
struct Slice {
  std::uint64_t bytes = 0;  // on all links
  Histogram delays;         // of what was written in it
};
inline constexpr std::size_t slices_a_run = 96;

struct Measurements {
  std::map<NodePair, Delays> delays;
  std::map<NodePair, LinkBytes> links;
  std::vector<Cut> cuts;
  std::vector<Loss> losses;
  std::uint64_t register_writes = 0, concurrent_writes = 0;
  std::map<NodePair, ClockWins> clock_wins;  // by winner and loser
  std::vector<Footprint> footprints;
  std::vector<Slice> slices{slices_a_run};

  Delays delays_between(const std::set<NodeIndex>& from, const std::set<NodeIndex>& at) const;
  // Both directions of all links of a node; where it has a radio, of all that cross it.
  LinkBytes bytes_at(NodeIndex node, const std::vector<Place>& places) const;
};

// Of the busiest day; of a run that is shorter, as if it went on.
double bytes_a_day(const LinkBytes& bytes, Duration duration);

}  // namespace rejoin::simulation
