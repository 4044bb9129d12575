// The simulator's command line, for `rejoin sim` and for programs with a workload of their own.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "rejoin/simulation/workload.h"

// NOLINTNEXTLINE(readability-identifier-naming): CLI11's name
namespace CLI {
class App;
}

namespace rejoin::simulation::cli {

struct Program {
  std::string name;  // the first words of the commands that it prints
  std::function<std::unique_ptr<Workload>()> workload = {};  // empty: the built-in one
  // The workload is in another process. Runs are then sequential, never forked and never repeated
  // without need, and the output has no replay commands.
  bool is_external = false;
};

// `rejoin sim`. If the environment variable REJOIN_SIM_FD names an inherited socket, the workload
// is the application at its other end.
Program builtin_program();

// Adds all commands and flags to `app`. The command that runs sets `exit_code`, and throws
// CLI::ValidationError for a usage error.
void add_commands(CLI::App& app, const Program& program, int& exit_code);

// Parses and runs a whole command line, and returns the exit code.
int run_program(const Program& program, int argc, const char* const* argv);

}  // namespace rejoin::simulation::cli
