#include "rejoin/simulation/main.h"

#include <charconv>
#include <cstdio>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/node/plain_text.h"
#include "rejoin/node/replace_file.h"
#include "rejoin/simulation/campaign.h"
#include "rejoin/simulation/console.h"
#include "rejoin/simulation/plan.h"
#include "rejoin/simulation/shrink.h"
#include "rejoin/simulation/story.h"

namespace rejoin::simulation {
namespace {

using WorkloadMaker = std::function<std::unique_ptr<Workload>()>;

constexpr const char* usage = R"(usage: %s [run] SCENARIO [--seed N]
       %s campaign SCENARIO [--seeds FIRST..LAST]
       %s shrink SCENARIO --seed N [--seconds N] [--out FILE]
       %s story SCENARIO [--seed N]
       %s plan|compare SCENARIO... [--seeds FIRST..LAST] [--page FILE] [--json FILE] [--csv DIR]

SCENARIO is a TOML file (docs/reference/scenario-keys.md) or the name of a built-in scenario.

  run        Run one seed; the same seed always produces the same run
  campaign   Run many seeds in parallel (default: 1..100)
  shrink     Reduce a failing run to a minimal scenario and write it to FILE
  story      Print a timeline of one run
  plan       Estimate a deployment's latency, traffic and data loss
  compare    Compare several deployments, or the providers of one

Exit codes: 0 success, 1 failure, 2 usage error.
)";

struct Wanted {
  std::string command = "run";
  std::string scenario;
  std::optional<std::uint64_t> seed;
  std::uint64_t first = 1, last = 100;
  std::uint64_t seconds = 60;
  std::string out;
  PlanCommand plan;
};

bool parse(std::string_view text, std::uint64_t& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

// Nothing where it is wrong usage.
std::optional<Wanted> understand(const std::vector<std::string>& words) {
  Wanted wanted;
  std::size_t at = 0;
  for (const char* command : {"run", "campaign", "shrink", "story", "plan", "compare"}) {
    if (at == 0 && !words.empty() && words[0] == command) wanted.command = words[at++];
  }
  wanted.plan.compares = wanted.command == "compare";
  const bool plans = wanted.plan.compares || wanted.command == "plan";
  for (; at < words.size(); ++at) {
    const std::string& word = words[at];
    if (!word.starts_with("--")) {
      if (!std::exchange(wanted.scenario, word).empty() && !wanted.plan.compares)
        return std::nullopt;
      if (plans) wanted.plan.scenarios.push_back(word);
      continue;
    }
    if (++at == words.size()) return std::nullopt;
    const std::string& value = words[at];
    if (word == "--seed") {
      if (!parse(value, wanted.seed.emplace())) return std::nullopt;
      wanted.plan.seeds = Range<std::uint64_t>::of(*wanted.seed);
    } else if (word == "--seeds") {
      const std::size_t dots = value.find("..");
      if (dots == std::string::npos || !parse(value.substr(0, dots), wanted.first) ||
          !parse(value.substr(dots + 2), wanted.last) || wanted.last < wanted.first) {
        return std::nullopt;
      }
      wanted.plan.seeds = {wanted.first, wanted.last};
    } else if (plans && word == "--page") {
      wanted.plan.page = value;
    } else if (plans && word == "--json") {
      wanted.plan.json = value;
    } else if (plans && word == "--csv") {
      wanted.plan.csv = value;
    } else if (word == "--seconds") {
      if (!parse(value, wanted.seconds)) return std::nullopt;
    } else if (word == "--out") {
      wanted.out = value;
    } else {
      return std::nullopt;
    }
  }
  if (wanted.scenario.empty()) return std::nullopt;
  return wanted;
}

int failed_with(const Error& error) {
  std::fprintf(stderr, "%s\n", error.to_string().c_str());
  return 1;
}

void print_failure(const std::string& program, const std::string& scenario,
                   const RunResult& result) {
  const std::string broken =
      result.check.empty() ? std::string(meaning(*result.promise)) : result.check;
  std::printf(
      "seed %llu failed after %.3f s: %s\n"
      "  violated: %s\n"
      "  replay:   %s run %s --seed %llu\n",
      static_cast<unsigned long long>(result.seed),
      static_cast<double>(result.failed_at.count()) / 1e6, result.failure.c_str(), broken.c_str(),
      program.c_str(), scenario.c_str(), static_cast<unsigned long long>(result.seed));
}

int run_once(const std::string& program, const Wanted& wanted, const Scenario& scenario,
             const WorkloadMaker& workload) {
  Recording recording;
  RunOptions options;
  options.seed = wanted.seed.value_or(scenario.seed.value_or(1));
  options.workload = workload;
  const bool is_story = wanted.command == "story";
  if (is_story) options.recording = &recording;
  const RunResult result = run_apart(scenario, options);
  if (is_story) {
    for (const StoryLine& line : tell(recording, result)) {
      std::printf("%9.3f s  %s\n", static_cast<double>(line.at.count()) / 1e6, line.text.c_str());
    }
  }
  for (const Loss& loss : result.losses) {
    if (loss.acknowledged > 0) std::printf("%s\n", node::plain_text(to_string(loss)).c_str());
  }
  if (result.ok) {
    std::printf("seed %llu passed\n", static_cast<unsigned long long>(options.seed));
  } else {
    print_failure(program, wanted.scenario, result);
  }
  return result.ok ? 0 : 1;
}

int run_many(const std::string& program, const Wanted& wanted, const Scenario& scenario,
             const WorkloadMaker& workload) {
  CampaignOptions options;
  options.first_seed = wanted.first;
  options.last_seed = wanted.last;
  options.workload = workload;
  const CampaignResult result = run_campaign(scenario, options);
  for (const RunResult& failure : result.failures) {
    print_failure(program, wanted.scenario, failure);
  }
  std::printf("%llu of %llu seeds failed\n", static_cast<unsigned long long>(result.failed),
              static_cast<unsigned long long>(result.runs));
  return result.failed == 0 ? 0 : 1;
}

int make_small(const std::string& program, const Wanted& wanted, const Scenario& scenario,
               const WorkloadMaker& workload) {
  ShrinkOptions options;
  options.budget = std::chrono::seconds(wanted.seconds);
  options.workload = workload;
  const std::uint64_t seed = wanted.seed.value_or(scenario.seed.value_or(1));
  const auto shrunk = shrink(scenario, seed, options);
  if (!shrunk.ok()) return failed_with(shrunk.error());
  const std::string out =
      wanted.out.empty() ? scenario.name + "-" + std::to_string(seed) + ".toml" : wanted.out;
  if (auto written = node::replace_file(out, shrunk->scenario.to_toml()); !written.ok()) {
    return failed_with(written.error());
  }
  print_failure(program, out, shrunk->result);
  return 0;
}

}  // namespace

int main(int argc, const char* const* argv, const WorkloadMaker& workload) {
  const std::string program = argc > 0 ? argv[0] : "simulation";
  const std::vector<std::string> words(argv + (argc > 0 ? 1 : 0), argv + argc);
  const bool asks = words.size() == 1 && (words[0] == "--help" || words[0] == "-h");
  const auto wanted = asks ? std::nullopt : understand(words);
  if (!wanted) {
    const char* name = program.c_str();
    std::fprintf(asks ? stdout : stderr, usage, name, name, name, name, name);
    return asks ? 0 : 2;
  }
  if (PlanCommand command = wanted->plan; !command.scenarios.empty()) {
    command.workload = workload;
    const Result<bool> is_ok = command.run();
    return !is_ok.ok() ? failed_with(is_ok.error()) : *is_ok ? 0 : 1;
  }
  if (Status out = check_writable(wanted->out); !out.ok()) return failed_with(out.error());
  const auto scenario = find_scenario(wanted->scenario);
  if (!scenario.ok()) return failed_with(scenario.error());
  print_warnings(*scenario);
  if (wanted->command == "campaign") return run_many(program, *wanted, *scenario, workload);
  if (wanted->command == "shrink") return make_small(program, *wanted, *scenario, workload);
  return run_once(program, *wanted, *scenario, workload);
}

}  // namespace rejoin::simulation
