// Where the nodes of a scenario stand: in which group, and behind which radio.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "rejoin/simulation/cluster.h"

namespace rejoin::simulation {

struct Place {
  std::string group;  // where none is declared: the node's name without its number
  // Also of the first node of a recorded LinkOptions, called as the recording. Empty: none.
  std::string provider;
  std::optional<NodeIndex> radio;  // the first node behind it
  const Group* declared = nullptr;
};

std::vector<Place> places_of(const Scenario& scenario);  // by node

// Those whom these names of nodes and groups stand for.
std::set<NodeIndex> nodes_called(const Scenario& scenario, const Names& names);
// The same, but all for no name.
std::set<NodeIndex> nodes_called_or_all(const Scenario& scenario, const Names& names);

// "Verizon-LTE" of one whose recording is "traces/Verizon-LTE.up.gz"; empty without any.
std::string provider_of(const LinkOptions& link);

}  // namespace rejoin::simulation
