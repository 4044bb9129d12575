// The protocol of sd_notify(3) is one datagram. libsystemd would cost a node a megabyte of memory
// for it, and cannot be linked statically.
#include "service_manager.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

namespace rejoin::command::service_manager {
namespace {

std::string_view variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// A manager that does not listen is no reason to stop.
void say(std::string_view words) {
  const std::string_view path = variable("NOTIFY_SOCKET");
  sockaddr_un address{};
  if (path.empty() || path.size() > sizeof address.sun_path) return;
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, path.size());
  if (path.front() == '@') address.sun_path[0] = '\0';  // an abstract name
  const int descriptor = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return;
  ::sendto(descriptor, words.data(), words.size(), MSG_NOSIGNAL,
           reinterpret_cast<const sockaddr*>(&address),
           static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size()));
  ::close(descriptor);
}

}  // namespace

void say_ready() { say("READY=1"); }
void say_reloading() {
  timespec now{};
  ::clock_gettime(CLOCK_MONOTONIC, &now);
  say("RELOADING=1\nMONOTONIC_USEC=" +
      std::to_string(std::int64_t{now.tv_sec} * 1'000'000 + now.tv_nsec / 1000));
}
void say_alive() { say("WATCHDOG=1"); }
void say_stopping() { say("STOPPING=1"); }

std::optional<std::chrono::milliseconds> watchdog_limit() {
  const std::string_view watched = variable("WATCHDOG_PID");
  if (!watched.empty() && watched != std::to_string(::getpid())) return std::nullopt;
  const std::string_view text = variable("WATCHDOG_USEC");
  const char* const end = text.data() + text.size();
  std::int64_t limit_us = 0;
  if (std::from_chars(text.data(), end, limit_us).ptr != end || limit_us <= 0) return std::nullopt;
  return std::chrono::ceil<std::chrono::milliseconds>(std::chrono::microseconds(limit_us));
}

}  // namespace rejoin::command::service_manager
