#include "cli/summary.h"

#include <algorithm>
#include <cstdio>
#include <numeric>

#include "cli/sim.h"
#include "rejoin/node/plain_text.h"
#include "rejoin/simulation/coverage.h"
#include "wording/amounts.h"
#include "wording/seconds.h"

namespace rejoin::simulation::cli {

namespace {

template <class Time>
double in_seconds(Time time) {
  return std::chrono::duration<double>(time).count();
}

const char* kind_name(PropertyKind kind) {
  if (kind == PropertyKind::always) return "always";
  return kind == PropertyKind::eventually ? "eventually" : "sometimes";
}

void print_row(const std::string& name, std::uint64_t value) {
  std::printf("  %-32s %14llu\n", node::plain_text(name).c_str(),
              static_cast<unsigned long long>(value));
}

void print_properties(const CampaignResult& result) {
  if (!result.total.properties.empty()) std::puts("properties:");
  for (const auto& [name, counts] : result.total.properties) {
    const bool is_by_seed = counts.kind == PropertyKind::sometimes;
    const std::uint64_t held = is_by_seed ? result.seeds_held.at(name) : counts.held;
    const std::string of =
        is_by_seed ? count_text(result.runs, "seed") : count_text(counts.checks, "check");
    std::printf("  %-10s  %s: held in %llu of %s\n", kind_name(counts.kind),
                node::plain_text(name).c_str(), static_cast<unsigned long long>(held), of.c_str());
  }
}

void print_own_counts(const RunResult& total) {
  bool is_first = true;
  for (const auto& [name, times] : total.counts) {
    if (std::ranges::binary_search(known_states(), name)) continue;
    if (std::exchange(is_first, false)) std::puts("counts:");
    print_row(name, times);
  }
}

void print_internals(const RunResult& total) {
  std::puts("protocol:");
  std::printf("  %-32s %14s\n", "slowest convergence after heal",
              seconds(total.converged_after).c_str());
  print_row("steps", total.steps);
  print_row("messages sent", total.messages);
  print_row("messages delivered", total.delivered);
  print_row("bytes sent", total.bytes);
  std::string never;
  std::puts("reached:");
  for (const auto& [name, times] : coverage(total)) {
    if (times > 0) {
      print_row(name, times);
    } else {
      never += (never.empty() ? "" : ", ") + name;
    }
  }
  if (!never.empty()) std::printf("never reached: %s\n", node::plain_text(never).c_str());
}

}  // namespace

std::string ReplayCommand::of(std::optional<std::uint64_t> seed) const {
  if (program.is_external) return "";
  return program.name + ' ' + subcommand + ' ' + shell_word(file) +
         (seed ? " --seed " + std::to_string(*seed) : "") + (twice ? " --twice" : "");
}

std::string ReplayCommand::for_crash(std::uint64_t seed) const {
  return program.is_external ? "seed " + std::to_string(seed) : of(seed);
}

void Summary::print(bool internals) const {
  const RunResult& total = result.total;
  if (result.runs == 1) std::printf("trace hash %s\n", total.trace_hash.to_string().c_str());
  const std::uint64_t faults = std::reduce(total.faults.begin(), total.faults.end());
  std::printf("%s, %s, %s; %.0f simulated seconds in %.1f real seconds\n",
              count_text(result.runs, "seed").c_str(), count_text(total.commits, "commit").c_str(),
              count_text(faults, "fault").c_str(), in_seconds(total.simulated), in_seconds(took));
  if (internals) {
    print_internals(total);
  } else if (replay.program.workload) {
    print_own_counts(total);
  }
  print_properties(result);
  for (const Loss& loss : total.losses) {
    if (loss.acknowledged == 0) continue;
    std::printf("lost (no guarantee violated): %s\n", node::plain_text(to_string(loss)).c_str());
  }
}

std::string Summary::json() const {
  const RunResult& total = result.total;
  nlohmann::ordered_json json;
  json["scenario"] = scenario.name;
  json["seeds"] = result.runs;
  json["failed"] = result.failed;
  if (result.runs == 1) json["trace_hash"] = total.trace_hash.to_string();
  json["simulated_seconds"] = in_seconds(total.simulated);
  json["real_seconds"] = in_seconds(took);
  json["slowest_agreement_seconds"] = in_seconds(total.converged_after);
  json["steps"] = total.steps;
  json["commits"] = total.commits;
  json["messages_sent"] = total.messages;
  json["messages_delivered"] = total.delivered;
  json["bytes_sent"] = total.bytes;
  json["reached"] = coverage(total);
  json["missed"] = missed(scenario, total);
  json["properties"] = properties_as_json(result);
  json["failures"] = nlohmann::ordered_json::array();
  for (const RunResult& failure : result.failures) {
    json["failures"].push_back(failure_as_json(failure, replay.of(failure.seed)));
  }
  return json_file(json);
}

std::string failure_text(const RunResult& result, const std::string& replay) {
  std::string text;
  const std::string message = result.failure.substr(0, result.failure.find_last_not_of('\n') + 1);
  for (const char c : node::plain_lines(message)) c == '\n' ? text += "\n    " : text += c;
  text += "\n  violated: " + node::plain_text(violated(result)) + '\n';
  return replay.empty() ? text : text + "  replay:   " + node::plain_text(replay) + '\n';
}

void report_failure(const RunResult& result, const std::string& replay) {
  std::fflush(stdout);
  std::fprintf(stderr, "seed %llu failed at %s: %s", static_cast<unsigned long long>(result.seed),
               seconds(result.failed_at).c_str(), failure_text(result, replay).c_str());
}

nlohmann::ordered_json failure_as_json(const RunResult& result, const std::string& replay) {
  return {{"seed", result.seed},
          {"seconds", in_seconds(result.failed_at)},
          {"promise", to_string(result.promise.value_or(Promise::workload))},
          {"check", result.check},
          {"failure", result.failure},
          {"again", replay}};
}

nlohmann::ordered_json properties_as_json(const CampaignResult& result) {
  auto properties = nlohmann::ordered_json::array();
  for (const auto& [name, counts] : result.total.properties) {
    properties.push_back({{"name", name},
                          {"kind", kind_name(counts.kind)},
                          {"checks", counts.checks},
                          {"held", counts.held},
                          {"seeds", result.seeds_held.at(name)}});
  }
  return properties;
}

std::string json_file(const nlohmann::ordered_json& json) {
  return json.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + '\n';
}

}  // namespace rejoin::simulation::cli
