#include "platform/forks.h"

#include <pthread.h>

namespace rejoin::platform {

std::uint64_t fork_depth() {
  static constinit std::uint64_t depth = 0;  // changes only while the child has one thread
  [[maybe_unused]] static const int registered = pthread_atfork(nullptr, nullptr, [] { ++depth; });
  return depth;
}

}  // namespace rejoin::platform
