// Tells a process from the child of its fork().
#pragma once

#include <cstdint>

namespace rejoin::platform {

// Returns a number that is greater in the child of each fork() that follows the first call. Unlike
// getpid(), it makes no system call.
std::uint64_t fork_depth();

}  // namespace rejoin::platform
