// The application's own properties, by name.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace rejoin::simulation {

enum class PropertyKind : std::uint8_t {
  always,      // the run fails if it does not hold
  eventually,  // likewise; it is checked after all faults have ended and the nodes have converged
  sometimes,   // a campaign fails if it holds in none of its runs
};

struct PropertyCounts {
  PropertyKind kind = PropertyKind::always;
  std::uint64_t checks = 0;
  std::uint64_t held = 0;  // of these checks
};
using Properties = std::map<std::string, PropertyCounts>;

}  // namespace rejoin::simulation
