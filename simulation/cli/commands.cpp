#include "cli/commands.h"

#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <string_view>

#include "application/bridge.h"
#include "cli/sim.h"
#include "text/command_line.h"

namespace rejoin::simulation::cli {
namespace {

// An empty value, as from an unset shell variable, would mean that the option was not given.
void refuse_empty_values(CLI::App& command) {
  for (CLI::Option* option : command.get_options()) {
    if (option->get_items_expected_max() == 0) continue;
    option->check([](const std::string& value) { return value.empty() ? "it is empty" : ""; });
  }
}

}  // namespace

Program builtin_program() {
  Program program{.name = "rejoin sim"};
  const char* variable = std::getenv("REJOIN_SIM_FD");  // NOLINT(concurrency-mt-unsafe)
  const std::string_view text = variable != nullptr ? variable : "";
  int socket = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), socket).ec == std::errc()) {
    program.workload = bridged_application(socket);
    program.is_external = true;
  }
  return program;
}

void add_commands(CLI::App& app, const Program& program, int& exit_code) {
  make_sim_run(app, program, exit_code);
  add_sim_list(app, exit_code);
  add_sim_new(app, program, exit_code);
  group_new_commands(app, "find or create a scenario");
  add_sim_run(app, program, exit_code);
  add_sim_explore(app, program, exit_code);
  group_new_commands(app, "test a cluster");
  add_sim_shrink(app, program, exit_code);
  add_sim_replay(app, program, exit_code);
  group_new_commands(app, "debug a failure");
  add_sim_plan(app, program, exit_code);
  group_new_commands(app, "plan a deployment");

  app.require_subcommand(0, 1);
  refuse_empty_values(app);
  for (CLI::App* command : app.get_subcommands([](CLI::App*) { return true; })) {
    refuse_empty_values(*command);
    // A subcommand would ignore the flags of `run` that come before its name.
    for (CLI::Option* option : app.get_options()) {
      if (option != app.get_help_ptr()) command->excludes(option);
    }
  }
  set_footer(
      app, program,
      "Examples:\n"
      "  rejoin sim partition_heal --seed 7           run one seed (short for `rejoin sim run`)\n"
      "  rejoin sim my.toml --seeds 1..200            run many seeds in parallel\n"
      "  rejoin sim shrink my.toml --seed 7           reduce a failure to a minimal scenario\n"
      "  rejoin sim story FILE --story story.html     view a run as a timeline\n"
      "  rejoin sim new my.toml                       create a scenario template\n"
      "  rejoin sim plan clinics --page report.html   estimate latency, traffic and data loss\n\n"
      "The same seed always produces the same run, byte for byte. For a failing seed, the output\n"
      "gives the violated property and the command that reproduces it. See\n"
      "docs/how-to/simulation.md for a guide and docs/reference/scenario-keys.md for the scenario\n"
      "format.\n\n"
      "Exit codes: 0 success, 1 a seed failed, 2 usage error, 3 all seeds passed but an expected\n"
      "state or a `sometimes` property was never reached.");
}

int run_program(const Program& program, int argc, const char* const* argv) {
  CLI::App app("Test this program's workload in Rejoin's deterministic simulator", program.name);
  app.formatter(std::make_shared<VerbatimHelp>());
  int exit_code = exit_done;
  add_commands(app, program, exit_code);
  try {
    argc > 0 ? app.parse(argc, argv) : app.parse(std::vector<std::string>());
  } catch (const CLI::Success& help) {
    app.exit(help);
  } catch (const CLI::ParseError& error) {
    fail(error.what() + ("; see " + invocation(app)) + " --help");
    exit_code = exit_usage;
  }
  std::fflush(stdout);
  return exit_code;
}

}  // namespace rejoin::simulation::cli
