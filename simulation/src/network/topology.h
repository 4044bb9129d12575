// Who talks to whom.
#pragma once

#include <vector>

#include "rejoin/simulation/cluster.h"
#include "rejoin/simulation/random.h"
#include "rejoin/simulation/scenario.h"

namespace rejoin::simulation {

using Neighbours = std::vector<std::vector<NodeIndex>>;

// The neighbours of each node, in ascending order: a is one of b's when b is one of a's, and all
// nodes are connected. In an overlay they are those whom it knows at first. A random topology
// depends on the generator and on the nodes' names.
Neighbours neighbours_of(const Scenario& scenario, const Random& random);
// Those of them whom each node dials: all, unless groups say whom they reach.
Neighbours dialled_by(const Scenario& scenario, const Random& random);
bool has_stated_links(const Scenario& scenario);

// Of an overlay or a star: so many of the first nodes are those that others dial at their start.
std::size_t seeds_of(const Scenario& scenario);

}  // namespace rejoin::simulation
