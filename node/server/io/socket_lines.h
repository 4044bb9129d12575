// The client's side of the admin protocol.
#pragma once

#include <chrono>
#include <string>

#include "rejoin/crdt/result.h"

namespace rejoin::node {

// Blocks until the next line has arrived, and returns it without its newline. `received` holds the
// bytes that follow it, for the next call. Returns `timeout`, `closed` or `io` otherwise.
Result<std::string> read_socket_line(int socket, std::string& received,
                                     std::chrono::steady_clock::time_point deadline);

}  // namespace rejoin::node
