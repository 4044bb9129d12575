// The [fleet] table of a scenario.
#pragma once

#include <string>

#include "rejoin/simulation/scenario.h"
#include "scenario/toml_reader.h"

namespace rejoin::simulation {

// Also names the nodes, unless the file lists them.
void read_fleet(TomlTable& top, Scenario& scenario, TomlProblems& problems);
// Empty unless the scenario has an invalid fleet.
std::string why_no_fleet(const Scenario& scenario);

}  // namespace rejoin::simulation
