// `rejoin sim`: the deterministic simulator. Its subcommands are in simulation/cli.
#include <CLI/CLI.hpp>

#include "cli/commands.h"
#include "command.h"

namespace rejoin::command {

void add_sim_command(CLI::App& app, int& exit_code) {
  auto* command =
      app.add_subcommand("sim", "Test and plan clusters in the deterministic simulator");
  simulation::cli::add_commands(*command, simulation::cli::builtin_program(), exit_code);
}

}  // namespace rejoin::command
