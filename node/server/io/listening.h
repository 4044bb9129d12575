// What the listeners of a node have in common.
#pragma once

#include <cstdint>
#include <string>

#include "platform/unix_socket.h"

namespace rejoin::node {

// Listens at the address from this table of the configuration. No descriptor if it is empty.
Result<Descriptor> listen_for(const std::string& table, const std::string& address);
// On a node with a memory limit, each connection beyond 256 needs 128 kB of it.
std::size_t fitted_connections(std::size_t wanted, std::uint64_t memory_max);

}  // namespace rejoin::node
