// `rejoin-sim`, which `rejoin sim` executes. Its subcommands are in simulation/cli.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cli/commands.h"
#include "command.h"
#include "completion.h"
#include "sim_command.h"
#include "text/command_line.h"

namespace rejoin::command {
namespace {

int run_simulator(std::vector<std::string> arguments) {
  // The simulator is a subcommand here too, so that help and errors say `rejoin sim`.
  CLI::App app("", "rejoin");
  app.formatter(std::make_shared<VerbatimHelp>());
  app.require_subcommand(1);
  int exit_code = exit_done;
  simulation::cli::add_commands(*app.add_subcommand("sim", sim_description),
                                simulation::cli::builtin_program(), exit_code);

  if (arguments.size() == 2 && arguments.front() == sim_completion_flag) {
    print_completions(parse_line(app, arguments.back()));
    return exit_done;
  }
  arguments.insert(arguments.begin(), "sim");
  return parse_and_run(app, std::move(arguments), exit_code);
}

}  // namespace
}  // namespace rejoin::command

int main(int argc, char** argv) {
  namespace command = rejoin::command;
  return command::guarded_main([&] {
    return command::run_simulator({argv + std::min(argc, 1), argv + argc});
  });
}
