// What a deployment must not say, whether a file or a program says it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rejoin/simulation/scenario.h"

namespace rejoin::simulation {

struct KeyFlaw {
  std::string key;
  std::string what;
};

std::optional<KeyFlaw> flaw_of(const Provider& provider);
std::optional<KeyFlaw> flaw_of(const Group& group, const Scenario& scenario);
std::optional<KeyFlaw> flaw_of(const Agents& agents, const Scenario& scenario);
std::optional<KeyFlaw> flaw_of(const Goal& goal, const Scenario& scenario);

// All of these, and how they go together; empty when nothing is wrong.
std::string why_no_deployment(const Scenario& scenario);

// With their nodes in the place of declared groups.
std::vector<std::string> with_groups_spelled_out(const Scenario& scenario,
                                                 const std::vector<std::string>& names);

}  // namespace rejoin::simulation
