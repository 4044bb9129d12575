#include "sim_command.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include "command.h"
#include "platform/system.h"

namespace rejoin::command {

int exec_simulator(std::vector<std::string> arguments) {
  const std::filesystem::path own = platform::own_program_path();
  if (own.empty()) return fail("cannot locate the simulator, rejoin-sim; mount /proc");
  std::string program = own.parent_path() / "rejoin-sim";

  std::vector<char*> argv{program.data()};
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  ::execv(program.c_str(), argv.data());

  const std::string cause = std::generic_category().message(errno);
  return fail("cannot run the simulator " + program + ": " + cause +
              "; copy rejoin-sim there from the package that rejoin came from, or build it with "
              "`scripts/build rejoin_sim` and use build/release/bin/rejoin");
}

// An entry for the help and for completion. main() passes `rejoin sim ...` on without parsing it.
void add_sim_command(CLI::App& app, int& exit_code) {
  app.add_subcommand("sim", sim_description)->callback([&exit_code] {
    exit_code = exec_simulator({});
  });
}

}  // namespace rejoin::command
