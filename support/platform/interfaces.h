// The addresses of this machine's network interfaces.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace rejoin::platform {

struct InterfaceAddress {
  std::string host;        // "10.0.1.5" or "[fd00::7]"
  unsigned int flags = 0;  // of its interface: IFF_UP, IFF_RUNNING and so on
};

// In the system's order. Empty if the system does not list them.
std::vector<InterfaceAddress> interface_addresses();

// Whether a host in the form above is in 169.254.0.0/16 or fe80::/10.
bool is_link_local(std::string_view host);

// The host at which other machines are most likely to reach this one, or 127.0.0.1 if there is
// none. IPv4 is preferred.
std::string most_reachable(const std::vector<InterfaceAddress>& addresses, bool takes_ipv6);

}  // namespace rejoin::platform
