// TCP sockets, for the HTTP servers. Addresses are "127.0.0.1:7080" or "[::1]:7080".
#pragma once

#include <string>
#include <string_view>

#include "platform/unix_socket.h"

namespace rejoin {

bool is_address_and_port(std::string_view text);
// Without the port, where it has one.
std::string_view host_of(std::string_view address);

// `address_in_use` with the system's words when nothing can listen there.
Result<Descriptor> listen_tcp(const std::string& address);
std::string own_address(int socket);
std::string address_of_other_side(int socket);

}  // namespace rejoin
