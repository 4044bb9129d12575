#include "doors/admin.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <initializer_list>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "doors/admin_commands.h"
#include "doors/admin_writes.h"
#include "doors/commands/admin_watch.h"
#include "doors/unix_socket.h"
#include "files/held_files.h"
#include "rejoin/transport/blocked_signals.h"
#include "runtime/spare_memory.h"

namespace rejoin::node {
namespace {

constexpr std::size_t connections_max = 512;
// Beyond so many requests at a time, none begins that may take long.
constexpr int long_requests_max = 64;
constexpr std::chrono::seconds half_request_max{5};
constexpr int send_timeout_seconds = 10;
constexpr int accept_pause_ms = 100;  // after a failure that would otherwise repeat at once

// The first of the descriptors that can be read; nothing when the server ends, or time has passed
// (never, where it is negative).
std::optional<int> wait_readable(std::initializer_list<int> descriptors, int stop_event,
                                 int timeout_ms = -1) {
  std::vector<pollfd> waits{{stop_event, POLLIN, 0}};
  for (const int descriptor : descriptors) waits.push_back({descriptor, POLLIN, 0});
  for (;;) {
    const int found = ::poll(waits.data(), waits.size(), timeout_ms);
    if (found < 0 && errno == EINTR) continue;
    if (found <= 0) return std::nullopt;
    const auto ready =
        std::ranges::find_if(waits, [](const pollfd& wait) { return wait.revents != 0; });
    if (ready == waits.end()) continue;
    if (ready == waits.begin()) return std::nullopt;
    return ready->fd;
  }
}

}  // namespace

Result<std::unique_ptr<AdminServer>> AdminServer::open(const std::string& path, Runtime& runtime) {
  auto listener = listen_unix(path);
  if (!listener) return listener.error();
  Descriptor stop_event(::eventfd(0, EFD_CLOEXEC));
  if (stop_event.get() < 0) return make_error(ErrorCode::io, "cannot make an eventfd", path);
  return std::unique_ptr<AdminServer>(
      new AdminServer(path, std::move(*listener), std::move(stop_event), runtime));
}

AdminServer::AdminServer(std::string path, Descriptor listener, Descriptor stop_event,
                         Runtime& runtime)
    : path_(std::move(path)),
      listener_(std::move(listener)),
      stop_event_(std::move(stop_event)),
      runtime_(runtime),
      thread_(transport::background_thread([this] { accept_all(); })) {}

AdminServer::~AdminServer() {
  const std::uint64_t one = 1;
  // Cannot fail: the counter is 0 and the descriptor is ours.
  [[maybe_unused]] const ssize_t written = ::write(stop_event_.get(), &one, sizeof one);
  thread_.join();
  join_ended(true);
  ::unlink(path_.c_str());
}

void AdminServer::accept_all() {
  while (wait_readable({listener_.get()}, stop_event_.get())) {
    Descriptor accepted(::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (accepted.get() < 0) {
      pollfd pause{stop_event_.get(), POLLIN, 0};
      if (errno != EINTR) ::poll(&pause, 1, accept_pause_ms);
      continue;
    }
    timeval limit{send_timeout_seconds, 0};
    ::setsockopt(accepted.get(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    join_ended(false);
    if (!make_room()) {
      write_all(accepted.get(),
                admin_refusal("busy", "too many admin connections; close one") + "\n");
      continue;
    }
    Connection& connection = connections_.emplace_back();
    connection.socket = std::move(accepted);
    connection.thread = std::thread([this, &connection] { serve(connection); });
  }
}

// Sends the one away that has been idle longest, where there are too many.
bool AdminServer::make_room() {
  std::size_t count = 0;
  Connection* idlest = nullptr;
  for (Connection& connection : connections_) {
    if (connection.sent_away) continue;
    ++count;
    if (!idlest || connection.idle_since.load() < idlest->idle_since.load()) idlest = &connection;
  }
  if (count < connections_max) return true;
  if (idlest->idle_since.load() == at_work) return false;
  idlest->sent_away = true;
  ::shutdown(idlest->socket.get(), SHUT_RDWR);
  return true;
}

void AdminServer::join_ended(bool all) {
  for (auto it = connections_.begin(); it != connections_.end();) {
    if (!all && !it->ended.load()) {
      ++it;
      continue;
    }
    it->thread.join();
    it = connections_.erase(it);
  }
}

// Until the other side says anything, goes away, or does not take its lines.
void AdminServer::stream(int descriptor, AdminWatch& watch) {
  while (wait_readable({descriptor, watch.event()}, stop_event_.get()) == watch.event()) {
    if (!write_all(descriptor, watch.take_lines())) return;
  }
}

// Takes the first line off, or several that are plain writes, and gives a line for each.
std::string AdminServer::answer(Connection& self, std::string_view& lines, AdminSession& session) {
  self.idle_since.store(at_work);
  const bool may_take_long = ++requests_ <= long_requests_max;
  std::string answer = answer_plain_writes(runtime_, lines);
  if (answer.empty()) {
    const std::string_view line = lines.substr(0, lines.find('\n'));
    answer = answer_admin_request(runtime_, line, may_take_long, session) + "\n";
    lines.remove_prefix(line.size() + 1);
  }
  if (!session.watch) --requests_;
  if (!session.watch && !session.held_files) self.idle_since.store(Time::now());
  return answer;
}

void AdminServer::serve(Connection& self) {
  const int descriptor = self.socket.get();
  std::string received;
  std::size_t searched = 0;  // no end of a line before here
  char buffer[64 << 10];
  AdminSession session;
  const std::unique_ptr<AdminWatch>& watch = session.watch;
  Time::time_point begun;  // the request of which a part is here
  const auto wait = [&] {
    if (received.empty()) return wait_readable({descriptor}, stop_event_.get());
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(begun + half_request_max - Time::now());
    return wait_readable({descriptor}, stop_event_.get(),
                         static_cast<int>(std::max<std::int64_t>(0, left.count())));
  };
  while (!watch && wait()) {
    if (received.empty()) begun = Time::now();
    const ssize_t count = ::recv(descriptor, buffer, sizeof buffer, 0);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) break;
    received.append(buffer, static_cast<std::size_t>(count));

    bool alive = true;
    bool was_large = false;
    std::size_t begin = 0;
    while (alive && !watch && received.find('\n', searched) != std::string::npos) {
      std::string_view lines = std::string_view(received).substr(begin);
      const std::string said = answer(self, lines, session);
      const std::size_t end = received.size() - lines.size();
      alive = write_all(descriptor, said);
      constexpr std::size_t large = 1u << 20;
      was_large |= end - begin > large || said.size() > large;
      begin = searched = end;
    }
    if (!alive) break;
    if (begin > 0) begun = Time::now();
    received.erase(0, begin);
    searched = received.size();
    if (was_large) {
      received.shrink_to_fit();
      give_back_spare_memory();
    }
    if (received.size() > admin_request_bytes_max) {
      write_all(descriptor, admin_refusal("limit_exceeded", "the request is too long") + "\n");
      break;
    }
  }
  if (!received.empty() && Time::now() >= begun + half_request_max) {
    write_all(descriptor, admin_refusal("timeout", "the rest of the request did not come") + "\n");
  }
  if (watch) {
    if (received.empty()) stream(descriptor, *watch);
    session.watch.reset();
    --requests_;
  }
  session.held_files.reset();
  ::shutdown(descriptor, SHUT_RDWR);  // it is closed when the thread has been joined
  self.ended.store(true);
}

}  // namespace rejoin::node
