// A program that runs a workload of your own:
//
//   int main(int argc, char** argv) {
//     return rejoin::simulation::main(argc, argv, [] { return std::make_unique<MyWorkload>(); });
//   }
#pragma once

#include <functional>
#include <memory>

#include "rejoin/simulation/workload.h"

namespace rejoin::simulation {

// Runs the commands and flags of `rejoin sim` with this workload; see `--help`. Returns the exit
// code: 0 success, 1 failure, 2 usage error, 3 an expected state or property was never reached.
int main(int argc, const char* const* argv,
         const std::function<std::unique_ptr<Workload>()>& workload);

}  // namespace rejoin::simulation
