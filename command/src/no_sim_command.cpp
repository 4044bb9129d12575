// `rejoin sim` in a build without the simulator.
#include <CLI/CLI.hpp>

#include "command.h"

namespace rejoin::command {

void add_sim_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("sim", "Simulate a cluster (not included in this build)");
  command->set_help_flag();
  command->prefix_command()->callback([&exit_code] {
    exit_code = fail(
        "this build does not include the simulator; run `scripts/build rejoin_cli` and use "
        "build/release/bin/rejoin");
  });
}

}  // namespace rejoin::command
