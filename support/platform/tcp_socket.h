// TCP sockets, for the HTTP servers and peer links. Addresses are "127.0.0.1:7080" or "[::1]:7080".
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <system_error>

#include "platform/unix_socket.h"

namespace rejoin {

bool is_address_and_port(std::string_view text);
// Without the port, where it has one.
std::string_view host_of(std::string_view address);

// `address_in_use` with the system's words when nothing can listen there.
Result<Descriptor> listen_tcp(const std::string& address);
// Returns a non-blocking socket, or none with the reason in errno. An IPv6 address may have a zone.
// When the socket becomes writable, take_socket_error() has the outcome.
Descriptor start_connecting(const std::string& address);
std::error_code take_socket_error(int socket);
// The connection fails if sent bytes stay unacknowledged for this long.
void limit_retransmission(int socket, std::chrono::milliseconds limit);
std::string own_address(int socket);
std::string address_of_other_side(int socket);

}  // namespace rejoin
