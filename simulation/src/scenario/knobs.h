// Protocol options drawn from the seed.
#pragma once

#include "core/core.h"
#include "rejoin/simulation/random.h"
#include "rejoin/simulation/scenario.h"

namespace rejoin::simulation {

class TomlTable;

// Draws what `core` names from there; of the rest, every second one that `buggify` allows from its
// wild range. Tiny limits make rare paths common. Each option has a generator of its own.
void draw_core_options(const Scenario& scenario, const Random& random, node::CoreOptions& options);

// For the knobs that belong to a host, and not to its core; 0 if the scenario does not set it.
Duration draw_host_duration(const Scenario& scenario, const std::string& knob, Random& random);

// The table `core` of a scenario.
void read_core_options(TomlTable& table, CoreKnobs& core);

// Whether the named option is a time.
bool is_duration_knob(const std::string& name);

// Reports to `table` where peers would count as dead between any two exchanges.
void check_exchange_interval(TomlTable& table, const CoreKnobs& core);

bool has_small_cache(const node::CoreOptions& options);  // `cache_bytes` was drawn
// Whether cells leave memory in a run, whose states are small.
bool evicts(const node::CoreOptions& options);

}  // namespace rejoin::simulation
