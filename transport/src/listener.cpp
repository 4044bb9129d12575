#include "listener.h"

#include <fcntl.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "platform/interfaces.h"

namespace rejoin::transport {
namespace {

constexpr int backlog = SOMAXCONN;
constexpr int picks_max = 20;  // of a port that is free at all addresses

struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = 0;

  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  bool is_ipv6() const { return storage.ss_family == AF_INET6; }
  in_port_t& port() {  // at the same place in both
    return reinterpret_cast<sockaddr_in*>(&storage)->sin_port;
  }
};

SocketAddress copied(const sockaddr* address, socklen_t size) {
  SocketAddress copy;
  std::memcpy(&copy.storage, address, size);
  copy.size = size;
  return copy;
}

std::vector<SocketAddress> looked_up(const std::string& host, int flags) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  wanted.ai_flags = AI_PASSIVE | flags;
  addrinfo* found = nullptr;
  std::vector<SocketAddress> addresses;
  if (getaddrinfo(host.c_str(), nullptr, &wanted, &found) != 0) return addresses;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    addresses.push_back(copied(one->ai_addr, one->ai_addrlen));
  }
  freeaddrinfo(found);
  return addresses;
}

std::string host_text(const SocketAddress& address) {
  char host[NI_MAXHOST] = "";
  getnameinfo(address.get(), address.size, host, sizeof host, nullptr, 0, NI_NUMERICHOST);
  return address.is_ipv6() ? '[' + std::string(host) + ']' : host;
}

bool is_routable(const SocketAddress& address) {
  return !platform::is_link_local(host_text(address));
}

// The first of IPv4, or else of IPv6. If that one is link-local, also the first routable one.
std::vector<SocketAddress> of_interface(const std::string& name) {
  ifaddrs* all = nullptr;
  std::vector<SocketAddress> addresses;
  if (getifaddrs(&all) != 0) return addresses;
  for (const int family : {AF_INET, AF_INET6}) {
    const socklen_t size = family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
    for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
      if (one->ifa_addr == nullptr || one->ifa_addr->sa_family != family) continue;
      if (name == one->ifa_name) addresses.push_back(copied(one->ifa_addr, size));
    }
  }
  freeifaddrs(all);
  if (addresses.empty()) return addresses;
  const auto routable = std::ranges::find_if(addresses, is_routable);
  if (routable == addresses.begin() || routable == addresses.end()) return {addresses.front()};
  return {addresses.front(), *routable};
}

std::vector<SocketAddress> addresses_of(const std::string& host) {
  if (host == "*") {
    std::vector<SocketAddress> all = looked_up("0.0.0.0", AI_NUMERICHOST);
    for (SocketAddress& address : looked_up("::", AI_NUMERICHOST)) all.push_back(address);
    return all;
  }
  const bool in_brackets = host.size() > 2 && host.front() == '[' && host.back() == ']';
  if (in_brackets) return looked_up(host.substr(1, host.size() - 2), AI_NUMERICHOST);
  for (const auto& addresses : {looked_up(host, AI_NUMERICHOST), of_interface(host)}) {
    if (!addresses.empty()) return addresses;
  }
  return looked_up(host, 0);
}

// -1, with errno.
int listening_socket(const SocketAddress& address, bool ipv6_only) {
  const int type = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
  const int made = ::socket(address.storage.ss_family, type, 0);
  if (made < 0) return -1;
  const int on = 1, only = ipv6_only;
  ::setsockopt(made, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (address.is_ipv6()) ::setsockopt(made, IPPROTO_IPV6, IPV6_V6ONLY, &only, sizeof only);
  if (::bind(made, address.get(), address.size) == 0 && ::listen(made, backlog) == 0) return made;
  const int reason = errno;
  ::close(made);
  errno = reason;
  return -1;
}

SocketAddress bound_address(int socket) {
  SocketAddress address;
  address.size = sizeof address.storage;
  ::getsockname(socket, reinterpret_cast<sockaddr*>(&address.storage), &address.size);
  return address;
}

std::string endpoint_text(SocketAddress address) {
  return "tcp://" + host_text(address) + ':' + std::to_string(ntohs(address.port()));
}

Error cannot_listen(int reason, const std::string& endpoint) {
  switch (reason) {
    case EADDRINUSE:
      return make_error(
          ErrorCode::address_in_use,
          "another process is listening on this address; stop it, or choose another port",
          endpoint);
    case EADDRNOTAVAIL:
      return make_error(ErrorCode::invalid_argument,
                        "no interface of this machine has that name or address", endpoint);
    default:
      return make_error(ErrorCode::io,
                        std::string("cannot listen on this address: ") + std::strerror(reason),
                        endpoint);
  }
}

// Of several addresses those are left out that this machine does not have: it may lack one family,
// and a name may stand for other machines, too.
bool is_absent(int reason) { return reason == EADDRNOTAVAIL || reason == EAFNOSUPPORT; }

}  // namespace

Result<std::unique_ptr<Listener>> Listener::open(const std::string& endpoint) {
  const std::size_t host_at = std::strlen("tcp://"), colon = endpoint.rfind(':');
  std::vector<SocketAddress> addresses = addresses_of(endpoint.substr(host_at, colon - host_at));
  std::ranges::stable_partition(addresses, is_routable);  // the first one is advertised
  const std::string port = endpoint.substr(colon + 1);
  const bool picks = port == "*" || port == "0";
  int reason = EADDRNOTAVAIL;
  for (int picked = 0; picked < picks_max; ++picked) {
    std::unique_ptr<Listener> listener(new Listener);
    in_port_t number = htons(static_cast<std::uint16_t>(picks ? 0 : std::stoi(port)));
    bool complete = true;
    for (SocketAddress& address : addresses) {
      address.port() = number;
      const int made = listening_socket(address, addresses.size() > 1);
      if (made < 0) {
        if (is_absent(errno)) continue;
        reason = errno;
        complete = false;
        break;
      }
      listener->sockets_.push_back(made);
      number = bound_address(made).port();
    }
    if (complete && !listener->sockets_.empty()) {
      listener->endpoint_ = endpoint_text(bound_address(listener->sockets_.front()));
      return listener;
    }
    if (!picks || reason != EADDRINUSE) break;
  }
  return cannot_listen(reason, endpoint);
}

Listener::~Listener() {
  for (const int socket : sockets_) ::close(socket);
}

void Listener::attach(zmq::socket_t& router) const {
  for (const int socket : sockets_) {
    const int taken = ::fcntl(socket, F_DUPFD_CLOEXEC, 0);  // closed by the router
    if (taken < 0) throw zmq::error_t();
    router.set(zmq::sockopt::use_fd, taken);
    router.bind(endpoint_);
  }
}

}  // namespace rejoin::transport
