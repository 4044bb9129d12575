// The results of runs, as text and as JSON.
#pragma once

#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "cli/commands.h"
#include "rejoin/simulation/campaign.h"

namespace rejoin::simulation::cli {

// The command that repeats a run.
struct ReplayCommand {
  const Program& program;
  std::string subcommand;
  std::string file;
  bool twice = false;

  std::string of(std::optional<std::uint64_t> seed) const;  // empty for an external workload
  std::string for_crash(std::uint64_t seed) const;          // at least names the seed
};

struct Summary {
  const Scenario& scenario;
  const ReplayCommand& replay;
  CampaignResult result;
  std::chrono::steady_clock::duration took;

  void print(bool internals) const;
  std::string json() const;
};

// Lines with the message, the violated property and, unless it is empty, the replay command.
std::string failure_text(const RunResult& result, const std::string& replay);
void report_failure(const RunResult& result, const std::string& replay);  // on stderr

nlohmann::ordered_json failure_as_json(const RunResult& result, const std::string& replay);
nlohmann::ordered_json properties_as_json(const CampaignResult& result);
std::string json_file(const nlohmann::ordered_json& json);

}  // namespace rejoin::simulation::cli
