#include "platform/interfaces.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <sys/socket.h>

#include <array>
#include <cstdint>

namespace rejoin::platform {
namespace {

// From best to worst.
enum class Reach : std::uint8_t { routable_ipv4, routable_ipv6, same_link, no_carrier, none };

Reach reach_of(const InterfaceAddress& address, bool takes_ipv6) {
  const bool is_ipv6 = address.host.starts_with('[');
  const bool is_local = is_link_local(address.host);
  if ((address.flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP) return Reach::none;
  // A link-local IPv6 address works only with the name of an interface on the other machine.
  if (is_ipv6 && (is_local || !takes_ipv6)) return Reach::none;
  if ((address.flags & IFF_RUNNING) == 0) return is_local ? Reach::none : Reach::no_carrier;
  if (is_local) return Reach::same_link;
  return is_ipv6 ? Reach::routable_ipv6 : Reach::routable_ipv4;
}

}  // namespace

std::vector<InterfaceAddress> interface_addresses() {
  std::vector<InterfaceAddress> addresses;
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return addresses;
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr) continue;
    std::array<char, INET6_ADDRSTRLEN> text{};
    if (one->ifa_addr->sa_family == AF_INET) {
      const in_addr& address = reinterpret_cast<const sockaddr_in*>(one->ifa_addr)->sin_addr;
      ::inet_ntop(AF_INET, &address, text.data(), text.size());
      addresses.push_back({text.data(), one->ifa_flags});
    } else if (one->ifa_addr->sa_family == AF_INET6) {
      const in6_addr& address = reinterpret_cast<const sockaddr_in6*>(one->ifa_addr)->sin6_addr;
      ::inet_ntop(AF_INET6, &address, text.data(), text.size());
      addresses.push_back({'[' + std::string(text.data()) + ']', one->ifa_flags});
    }
  }
  ::freeifaddrs(all);
  return addresses;
}

bool is_link_local(std::string_view host) {
  if (!host.starts_with('[')) return host.starts_with("169.254.");
  const std::string text(host.substr(1, host.find_first_of("%]") - 1));
  in6_addr address{};
  return ::inet_pton(AF_INET6, text.c_str(), &address) == 1 && IN6_IS_ADDR_LINKLOCAL(&address);
}

std::string most_reachable(const std::vector<InterfaceAddress>& addresses, bool takes_ipv6) {
  std::string host = "127.0.0.1";
  Reach best = Reach::none;
  for (const InterfaceAddress& address : addresses) {
    if (const Reach reach = reach_of(address, takes_ipv6); reach < best) {
      best = reach;
      host = address.host;
    }
  }
  return host;
}

}  // namespace rejoin::platform
