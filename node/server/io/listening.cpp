#include "server/io/listening.h"

#include <algorithm>

#include "platform/tcp_socket.h"

namespace rejoin::node {

Result<Descriptor> listen_for(const std::string& table, const std::string& address) {
  if (address.empty()) return Descriptor();
  auto socket = listen_tcp(address);
  if (socket) return socket;
  return make_error(ErrorCode::address_in_use,
                    "cannot listen on this address for " + table + ": " + socket.error().message +
                        "; stop the process that uses it, or choose another address in [" + table +
                        "]",
                    address);
}

std::size_t fitted_connections(std::size_t wanted, std::uint64_t memory_max) {
  if (memory_max == 0) return wanted;
  return std::min<std::size_t>(wanted, std::max<std::size_t>(256, memory_max >> 17));
}

}  // namespace rejoin::node
