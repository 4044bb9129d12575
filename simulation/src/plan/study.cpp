#include "plan/study.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <numeric>
#include <thread>

#include "runner/runner.h"
#include "wording/amounts.h"

namespace rejoin::simulation {

NamedNodes Study::by(const std::function<std::string(NodeIndex)>& name) const {
  NamedNodes all;
  for (NodeIndex node = 0; node < places.size(); ++node) {
    const std::string own = name(node);
    if (own.empty()) continue;
    auto known = std::ranges::find(all, own, &NamedNodes::value_type::first);
    if (known == all.end()) known = all.insert(known, {own, {}});
    known->second.insert(node);
  }
  return all;
}

NamedNodes Study::groups() const {
  return by([&](NodeIndex node) { return places[node].group; });
}

NamedNodes Study::providers() const {
  return by([&](NodeIndex node) { return places[node].provider; });
}

Nodes Study::mobile() const {
  Nodes nodes;
  for (auto& [name, those] : providers()) nodes.merge(those);
  return nodes.empty() ? nodes_called_or_all(scenario, {}) : nodes;
}

Nodes Study::hubs() const {
  Nodes nodes;
  for (const auto& [link, bytes] : runs[0].measured.links) {
    if (places[link.first].provider.empty() && !places[link.second].provider.empty()) {
      nodes.insert(link.first);
    }
  }
  return nodes.empty() ? nodes_called_or_all(scenario, {}) : nodes;
}

std::string Study::name_of(const Nodes& nodes) const {
  if (nodes.size() == places.size()) return "any node";
  Names names;
  for (const auto& [group, those] : groups()) {
    const bool is_whole = std::ranges::includes(nodes, those);
    if (is_whole) names.push_back(group);
    for (const NodeIndex node : those) {
      if (!is_whole && nodes.contains(node)) names.push_back(scenario.nodes[node]);
    }
  }
  return names_text(names);
}

Delays Study::delays(const Nodes& from, const Nodes& at) const {
  Delays sum;
  for (const Run& one : runs) sum.add(one.measured.delays_between(from, at));
  return sum;
}

std::pair<double, NodeIndex> Study::most_bytes_a_day(const Nodes& nodes) const {
  std::pair<double, NodeIndex> most{0, *nodes.begin()};
  for (const Run& one : runs) {
    for (const NodeIndex node : nodes) {
      const LinkBytes bytes = one.measured.bytes_at(node, places);
      most = std::max(most, {bytes_a_day(bytes, scenario.duration), node});
    }
  }
  return most;
}

double Study::a_day_of(std::uint64_t bytes_of_all_runs) const {
  return static_cast<double>(bytes_of_all_runs) * a_day / (scenario.duration * runs.size());
}

Footprint Study::footprint(const Nodes& nodes) const {
  Footprint most;
  for (const Run& one : runs) {
    for (const NodeIndex node : nodes) {
      const Footprint& own = one.measured.footprints[node];
      most = {std::max(most.disk, own.disk), std::max(most.memory, own.memory),
              std::ranges::max(most.clock_error, own.clock_error, {},
                               [](Duration error) { return std::chrono::abs(error); })};
    }
  }
  return most;
}

Verdict Study::worst(const Goal& goal) const {
  Verdict found{true, -1, ""};
  for (const Run& one : runs) {
    Verdict verdict = judge(goal, scenario, one.measured);
    if (verdict.value <= found.value) continue;
    found = std::move(verdict);
    if (runs.size() > 1) found.words += ", with seed " + std::to_string(one.result.seed);
  }
  return found;
}

std::vector<std::string> Study::broken_promises() const {
  std::vector<std::string> sentences;
  for (const auto& [result, measured] : runs) {
    if (result.ok || result.promise == Promise::goal) continue;
    sentences.push_back("Seed " + std::to_string(result.seed) + " of " + scenario.name +
                        " failed at " + moment_text(result.failed_at) +
                        ", so its figures stop there: " + result.failure + '.');
  }
  return sentences;
}

bool Study::is_ok() const {
  return std::ranges::all_of(runs, [](const Run& one) { return one.result.ok; });
}

std::string Study::seeds_text() const {
  const std::string first = std::to_string(runs.front().result.seed);
  if (runs.size() == 1) return "seed " + first;
  return "seeds " + first + " to " + std::to_string(runs.back().result.seed);
}

Result<std::vector<Study>> run_studies(const std::vector<Scenario>& scenarios,
                                       const PlanOptions& options) {
  constexpr std::uint64_t seeds_max = 100;
  if (options.last_seed - options.first_seed >= seeds_max) {
    return make_error(ErrorCode::invalid_argument, "a plan requires 1 to 100 seeds");
  }
  const std::size_t seeds = options.last_seed - options.first_seed + 1;
  std::vector<Study> studies;
  for (const Scenario& scenario : scenarios) {
    if (Status valid = scenario.validate(); !valid) return valid.error();
    studies.push_back({scenario});
    studies.back().runs.resize(seeds);
  }
  std::vector<double> done(studies.size() * seeds);
  std::atomic<std::size_t> next{0};
  std::mutex mutex;
  const auto work = [&] {
    for (std::size_t i = next++; i < done.size(); i = next++) {
      Study& study = studies[i / seeds];
      RunOptions of_run{.seed = options.first_seed + i % seeds, .workload = options.workload};
      of_run.progress = [&](Duration now) {
        if (!options.progress) return;
        const std::lock_guard lock(mutex);
        done[i] = std::min(1.0, 1.0 * now / study.scenario.duration);
        options.progress(std::reduce(done.begin(), done.end()) / static_cast<double>(done.size()));
      };
      Runner runner(study.scenario, of_run);
      study.runs[i % seeds] = {runner.run(), runner.take_measurements()};
      of_run.progress(study.scenario.duration);
    }
  };
  std::vector<std::thread> others;
  while (others.size() + 1 <
         std::min<std::size_t>(std::thread::hardware_concurrency(), done.size())) {
    others.emplace_back(work);
  }
  work();
  for (std::thread& other : others) other.join();
  return studies;
}

Figure percentile_of(const Histogram& times, std::uint32_t of_hundred) {
  return times.count() == 0 ? Figure{} : Figure::time(times.percentile(percent(of_hundred)));
}

}  // namespace rejoin::simulation
