#include "rejoin/simulation/main.h"

#include "cli/sim.h"

namespace rejoin::simulation {

int main(int argc, const char* const* argv,
         const std::function<std::unique_ptr<Workload>()>& workload) {
  const std::string name = argc > 0 ? cli::shell_word(argv[0]) : "simulation";
  return cli::run_program({name, workload}, argc, argv);
}

}  // namespace rejoin::simulation
