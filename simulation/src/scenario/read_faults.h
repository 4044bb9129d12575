#pragma once

#include "rejoin/simulation/scenario.h"
#include "scenario/toml_reader.h"

namespace rejoin::simulation {

// [[fault]]: one at a given time.
// Adds it to the scenario, as often as it comes.
void read_planned(TomlTable table, Scenario& scenario);

// [[random_fault]]: of a kind, now and then.
RandomFault read_random(TomlTable table, const Scenario& scenario);

}  // namespace rejoin::simulation
