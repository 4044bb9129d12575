// An application in another process, such as a Python test. The two run in lock step over a socket
// (docs/internals/simulator.md, "Applications").
#pragma once

#include <functional>
#include <memory>

#include "rejoin/simulation/workload.h"

namespace rejoin::simulation {

// The runs share the socket, so they must be made one after the other, in this process.
std::function<std::unique_ptr<Workload>()> bridged_application(int socket);

}  // namespace rejoin::simulation
