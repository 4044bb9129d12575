// `rejoin sim explore`: all that can happen to a small cluster.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "rejoin/simulation/explore.h"
#include "cli/sim.h"

namespace rejoin::simulation::cli {
namespace {


struct ExploreArguments {
  std::string scope;
  std::string choices;
  std::string json;
  std::uint64_t states_max = ExploreOptions{}.states_max;
  std::int64_t crashes = -1, losses = -1, duplicates = -1, timers = -1;  // -1: as the scope says
};

class ExploreLine {
 public:
  ExploreLine() : shown_(::isatty(STDERR_FILENO) != 0) {}
  ~ExploreLine() {
    if (any_) std::fprintf(stderr, "\n");
  }
  void show(std::uint64_t states, std::uint64_t waiting) {
    const auto now = std::chrono::steady_clock::now();
    if (!shown_ || now - last_ < std::chrono::milliseconds(100)) return;
    last_ = now;
    any_ = true;
    std::fprintf(stderr, "\r%llu states, %llu queued   ", static_cast<unsigned long long>(states),
                 static_cast<unsigned long long>(waiting));
  }

 private:
  bool shown_;
  bool any_ = false;
  std::chrono::steady_clock::time_point last_{};
};

int list_scopes() {
  const auto scopes = simulation::shipped_scopes();
  if (!scopes.ok()) return fail(scopes.error());
  std::size_t width = 0;
  for (const auto& scope : *scopes) width = std::max(width, scope.name.size());
  for (const auto& scope : *scopes) {
    std::printf("%-*s  %s\n", static_cast<int>(width), scope.name.c_str(),
                scope.description.c_str());
  }
  return exit_done;
}

// The command that goes the same way again.
std::string again(const ExploreArguments& arguments, const std::string& choices) {
  std::string command = "rejoin sim explore " + arguments.scope;
  const auto bound = [&](const char* name, std::int64_t value) {
    if (value >= 0) command += std::string(" --") + name + ' ' + std::to_string(value);
  };
  bound("crashes", arguments.crashes);
  bound("losses", arguments.losses);
  bound("duplicates", arguments.duplicates);
  bound("timers", arguments.timers);
  return command + " --choices '" + choices + '\'';
}

int report(const ExploreArguments& arguments, const Violation& violation) {
  std::fflush(stdout);
  for (std::size_t i = 0; i < violation.story.size(); ++i) {
    std::cerr << (i + 1 < 10 ? " " : "") << i + 1 << ". " << violation.story[i] << '\n';
  }
  std::cerr << violation.what << "\n  violated: " << meaning(violation.promise)
            << "\n  replay:   " << again(arguments, violation.choices) << '\n';
  return exit_failed;
}

std::string as_json(const Scope& scope, const ExploreArguments& arguments,
                    const ExploreResult& result, double took) {
  nlohmann::ordered_json json;
  json["scope"] = scope.name;
  json["nodes"] = scope.nodes.size();
  json["crashes"] = scope.crashes;
  json["losses"] = scope.losses;
  json["duplicates"] = scope.duplicates;
  json["timers"] = scope.timers;
  json["states"] = result.states;
  json["transitions"] = result.transitions;
  json["depth"] = result.depth;
  json["node_states"] = result.node_states;
  json["rests"] = result.rests;
  json["complete"] = result.complete;
  json["states_max"] = arguments.states_max;
  json["real_seconds"] = took;
  if (result.violation) {
    json["violation"] = {{"promise", to_string(result.violation->promise)},
                         {"failure", result.violation->what},
                         {"story", result.violation->story},
                         {"again", again(arguments, result.violation->choices)}};
  }
  return json.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + '\n';
}

int replay(const Scope& scope, const ExploreArguments& arguments) {
  const auto replayed = simulation::replay_choices(scope, arguments.choices);
  if (!replayed.ok()) return fail(replayed.error());
  if (replayed->violation) return report(arguments, *replayed->violation);
  for (std::size_t i = 0; i < replayed->story.size(); ++i) {
    std::printf("%2zu. %s\n", i + 1, replayed->story[i].c_str());
  }
  std::printf("passed: no invariant is violated on this path\n");
  return exit_done;
}

int explore(const ExploreArguments& arguments) {
  auto scope = simulation::find_scope(arguments.scope);
  if (!scope.ok()) return fail(scope.error());
  if (!can_write(arguments.json)) return exit_failed;
  const auto bound = [](std::int64_t value, std::uint64_t& of) {
    if (value >= 0) of = static_cast<std::uint64_t>(value);
  };
  bound(arguments.crashes, scope->crashes);
  bound(arguments.losses, scope->losses);
  bound(arguments.duplicates, scope->duplicates);
  bound(arguments.timers, scope->timers);
  if (!arguments.choices.empty()) return replay(*scope, arguments);

  const CrashHint hint;
  CrashHint::set("rejoin sim explore " + arguments.scope);
  ExploreOptions options;
  options.states_max = arguments.states_max;
  const auto began = std::chrono::steady_clock::now();
  const ExploreResult result = [&] {
    ExploreLine progress;
    options.progress = [&](std::uint64_t states, std::uint64_t waiting) {
      progress.show(states, waiting);
    };
    return simulation::explore(*scope, options);
  }();
  const double took =
      std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count();
  std::printf(
      "%llu states, %llu transitions, maximum depth %llu; %llu single-node histories;\n"
      "convergence checked from %llu quiescent states; %.1f s\n",
      static_cast<unsigned long long>(result.states),
      static_cast<unsigned long long>(result.transitions),
      static_cast<unsigned long long>(result.depth),
      static_cast<unsigned long long>(result.node_states),
      static_cast<unsigned long long>(result.rests), took);
  if (!arguments.json.empty() &&
      !write_file(arguments.json, as_json(*scope, arguments, result, took))) {
    return exit_failed;
  }
  if (result.violation) return report(arguments, *result.violation);
  if (!result.complete) {
    fail("incomplete: the scope has more than " + std::to_string(arguments.states_max) +
         " states (--states-max); no violation was found in the explored states");
    return exit_not_reached;
  }
  std::printf(
      "complete: %s passes in every interleaving with up to %llu crashes, %llu losses, %llu "
      "duplicates and %llu timers\n",
      scope->name.c_str(), static_cast<unsigned long long>(scope->crashes),
      static_cast<unsigned long long>(scope->losses),
      static_cast<unsigned long long>(scope->duplicates),
      static_cast<unsigned long long>(scope->timers));
  return exit_done;
}

}  // namespace

void add_sim_explore(CLI::App& sim, const Program& program, int& exit_code) {
  if (program.workload) {
    sim.add_subcommand("explore", "Not available with your own workload")
        ->allow_extras()
        ->callback([] {
          throw CLI::ValidationError(
              "explore checks fixed scopes and cannot run your workload; use run --seeds, or "
              "`rejoin sim explore` for a scope");
        });
    return;
  }
  auto* command =
      sim.add_subcommand("explore", "Model-check a small cluster in every interleaving");
  const auto arguments = std::make_shared<ExploreArguments>();
  auto* scope = command->add_option("scope", arguments->scope,
                      "TOML file or name of a built-in scope (omit to list the scopes)");
  const auto bound = [&](const char* name, std::int64_t& value, const char* what) {
    command->add_option(name, value, what)->check(CLI::Range(0, 16));
  };
  bound("--crashes", arguments->crashes,
        "Allow at most this many crashes (default: from the scope)");
  bound("--losses", arguments->losses, "Allow at most this many lost messages");
  bound("--duplicates", arguments->duplicates, "Allow at most this many duplicated messages");
  bound("--timers", arguments->timers, "Allow at most this many timer firings");
  auto* states_max = command->add_option("--states-max", arguments->states_max,
                      "Stop after this many states (default: 10000000)");
  auto* choices = command->add_option("--choices", arguments->choices,
                      "Replay and print one path, as reported with a violation");
  auto* json = command->add_option("--json", arguments->json, "Also write the result to this JSON file");
  command->footer(
      "Explores every interleaving of message deliveries, disk write completions, client\n"
      "operations, timers, crashes and restarts. docs/internals/simulator.md describes the\n"
      "coverage, and docs/reference/scenario-keys.md lists the keys of a scope.\n\n"
      "Examples:\n"
      "  rejoin sim explore                          list the built-in scopes\n"
      "  rejoin sim explore add_remove               check one scope\n"
      "  rejoin sim explore add_remove --crashes 2   allow more faults\n\n"
      "Exit codes: 0 all states passed, 1 an invariant was violated, 2 usage error, 3 stopped at\n"
      "--states-max without a violation.");
  choices->excludes(states_max, json);
  command->callback([command, scope, arguments, &exit_code] {
    if (scope->empty() && !command->parse_order().empty()) {
      throw CLI::ValidationError("specify a scope");
    }
    exit_code = scope->empty() ? list_scopes() : explore(*arguments);
  });
}

}  // namespace rejoin::simulation::cli
