// Providers, groups, agents and goals from TOML.
#pragma once

#include <array>

#include "scenario/toml_reader.h"

namespace rejoin::simulation {

// By Goal::Kind.
inline constexpr std::array goal_keys{"visible_within", "bytes_a_day", "agree_within",
                                      "lost_commits"};

// After `nodes`, to which groups add theirs, and before the keys whose defaults it changes.
void read_deployment(TomlTable& top, Scenario& scenario, TomlProblems& problems);

}  // namespace rejoin::simulation
