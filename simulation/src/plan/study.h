// One deployment with all its runs.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "measure/goals.h"
#include "plan/sheets.h"

namespace rejoin::simulation {

using Nodes = std::set<NodeIndex>;
using NamedNodes = std::vector<std::pair<std::string, Nodes>>;  // in the order of their first nodes

struct Study {
  struct Run {
    RunResult result;
    Measurements measured;
  };
  const Scenario& scenario;
  std::vector<Place> places = places_of(scenario);
  std::vector<Run> runs = {};

  NamedNodes by(const std::function<std::string(NodeIndex)>& name) const;  // but for ""
  NamedNodes groups() const;
  NamedNodes providers() const;
  Nodes mobile() const;  // who has a provider; all where nobody has
  Nodes hubs() const;    // who has none, and talks with those; all where nobody does
  std::string name_of(const Nodes& nodes) const;  // by their groups

  Delays delays(const Nodes& from, const Nodes& at) const;
  std::pair<double, NodeIndex> most_bytes_a_day(const Nodes& nodes) const;  // and whose
  double a_day_of(std::uint64_t bytes_of_all_runs) const;
  Footprint footprint(const Nodes& nodes) const;
  Verdict worst(const Goal& goal) const;
  std::vector<std::string> broken_promises() const;
  bool is_ok() const;
  std::string seeds_text() const;
};

// Runs each with each seed. The scenarios are deployed, and outlive their studies.
Result<std::vector<Study>> run_studies(const std::vector<Scenario>& scenarios,
                                       const PlanOptions& options);

Figure percentile_of(const Histogram& times, std::uint32_t of_hundred);  // none without any

}  // namespace rejoin::simulation
