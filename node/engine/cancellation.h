// Cancellation of waits whose result no client will read.
#pragma once

#include <stop_token>

namespace rejoin::node {

// On a connection's thread, stop is requested when the connection has closed; on other threads,
// never. A wait must opt in: some waits protect the correctness of a write and cannot be cut short.
inline std::stop_token& thread_cancellation() {
  thread_local std::stop_token token;
  return token;
}

}  // namespace rejoin::node
