// What a scenario cannot say, whether it was read or made by a program.
#pragma once

#include <string>
#include <vector>

#include "rejoin/simulation/scenario.h"

namespace rejoin::simulation {

std::string no_node(const std::string& name);

// Why the nodes that are healed first cannot go on alone; empty when they can.
std::string why_no_core(const Scenario& scenario, const LivenessOptions& liveness);

// Why nodes cannot join and leave as they should; empty when they can.
std::string why_no_change(const Scenario& scenario, const std::vector<MemberChange>& changes);

// Of one of two nodes, beside those that the scenario has.
std::string why_no_link(const Scenario& scenario, const LinkOptions& link);

}  // namespace rejoin::simulation
