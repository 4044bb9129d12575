#include "platform/tcp_socket.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cerrno>
#include <charconv>
#include <memory>
#include <optional>
#include <system_error>

namespace rejoin {
namespace {

union TcpAddress {
  sockaddr_in6 six;
  sockaddr_in four;
  sockaddr any;
};

std::optional<TcpAddress> parse_tcp_address(std::string_view text) {
  const std::string host(host_of(text));
  if (host.size() == text.size()) return {};
  std::uint16_t port = 0;
  const char* end = text.data() + text.size();
  const auto [stopped, code] = std::from_chars(text.data() + host.size() + 1, end, port);
  if (stopped != end || code != std::errc()) return {};
  TcpAddress address{};
  const bool is_six = host.starts_with('[') && host.ends_with(']');
  address.any.sa_family = is_six ? AF_INET6 : AF_INET;
  (is_six ? address.six.sin6_port : address.four.sin_port) = htons(port);
  const int read = is_six ? ::inet_pton(AF_INET6, host.substr(1, host.size() - 2).c_str(),
                                        &address.six.sin6_addr)
                          : ::inet_pton(AF_INET, host.c_str(), &address.four.sin_addr);
  return read == 1 ? std::optional(address) : std::nullopt;
}

std::string address_by(int (*ask)(int, sockaddr*, socklen_t*), int socket) {
  TcpAddress address{};
  socklen_t size = sizeof address;
  if (ask(socket, &address.any, &size) != 0) return "an unknown address";
  char host[INET6_ADDRSTRLEN] = "";
  if (address.any.sa_family == AF_INET) {
    ::inet_ntop(AF_INET, &address.four.sin_addr, host, sizeof host);
    return host + (":" + std::to_string(ntohs(address.four.sin_port)));
  }
  ::inet_ntop(AF_INET6, &address.six.sin6_addr, host, sizeof host);
  return "[" + std::string(host) + "]:" + std::to_string(ntohs(address.six.sin6_port));
}

// As in Redis: a probe after 300 s of silence, and three in all. Accepted sockets inherit it.
bool enable_keepalive(int socket) {
  constexpr int idle_s = 300;
  constexpr int probes = 3;
  const auto set = [&](int level, int option, int value) {
    return ::setsockopt(socket, level, option, &value, sizeof value) == 0;
  };
  return set(SOL_SOCKET, SO_KEEPALIVE, 1) && set(IPPROTO_TCP, TCP_KEEPIDLE, idle_s) &&
         set(IPPROTO_TCP, TCP_KEEPINTVL, idle_s / probes) && set(IPPROTO_TCP, TCP_KEEPCNT, probes);
}

}  // namespace

bool is_address_and_port(std::string_view text) { return parse_tcp_address(text).has_value(); }

std::string_view host_of(std::string_view address) {
  return address.ends_with(']') ? address : address.substr(0, address.rfind(':'));
}

Result<Descriptor> listen_tcp(const std::string& address) {
  const auto at = parse_tcp_address(address);
  if (!at) return make_error(ErrorCode::invalid_argument, "not a valid address and port", address);
  Descriptor socket(::socket(at->any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const int on = 1;
  if (socket.get() < 0 || !enable_keepalive(socket.get()) ||
      ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||  // inherited
      ::bind(socket.get(), &at->any, sizeof *at) != 0 || ::listen(socket.get(), SOMAXCONN) != 0) {
    return make_error(ErrorCode::address_in_use, std::generic_category().message(errno), address);
  }
  return socket;
}

Descriptor start_connecting(const std::string& address) {
  std::string host(host_of(address));
  const std::string port = address.substr(address.rfind(':') + 1);
  if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  wanted.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), port.c_str(), &wanted, &found) != 0) {
    errno = EINVAL;
    return {};
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
  Descriptor socket(::socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const int on = 1;
  if (socket.get() < 0 ||
      ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
      (::connect(socket.get(), found->ai_addr, found->ai_addrlen) != 0 && errno != EINPROGRESS)) {
    return {};
  }
  return socket;
}

std::error_code take_socket_error(int socket) {
  int error = 0;
  socklen_t size = sizeof error;
  if (::getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  return {error, std::generic_category()};
}

void limit_retransmission(int socket, std::chrono::milliseconds limit) {
  const auto millis = static_cast<unsigned>(limit.count());
  ::setsockopt(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, &millis, sizeof millis);
}

std::string own_address(int socket) { return address_by(::getsockname, socket); }
std::string address_of_other_side(int socket) { return address_by(::getpeername, socket); }

}  // namespace rejoin
