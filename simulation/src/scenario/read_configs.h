// The table `config` of a scenario, which names the node.toml files of a deployment.
#pragma once

#include "scenario/toml_reader.h"

namespace rejoin::simulation {

// Call after the nodes and groups have been read.
void read_configs(TomlTable& top, Scenario& scenario, TomlProblems& problems);

}  // namespace rejoin::simulation
