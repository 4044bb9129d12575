#include "doors/admin.h"

#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <cerrno>
#include <string_view>
#include <utility>

#include "doors/admin_commands.h"
#include "doors/admin_writes.h"
#include "doors/commands/admin_watch.h"
#include "doors/unix_socket.h"
#include "files/held_files.h"
#include "runtime/runtime.h"
#include "runtime/spare_memory.h"

namespace rejoin::node {
namespace {

constexpr std::size_t connections_max = 512;
// Beyond so many requests at a time, none begins that may take long.
constexpr int long_requests_max = 64;
constexpr std::chrono::seconds half_request_max{5};
constexpr int send_timeout_seconds = 10;

// Until the other side says anything, goes away, or does not take its lines.
void stream_lines(const Visit& visit, AdminWatch& watch) {
  while (visit.wait(Visit::never, POLLIN, watch.event()) == Visit::Woken::other) {
    if (!write_all(visit.socket(), watch.take_lines())) return;
  }
}

}  // namespace

Result<std::unique_ptr<AdminServer>> AdminServer::open(const std::string& path, Runtime& runtime) {
  auto socket = listen_unix(path);
  if (!socket) return socket.error();
  std::unique_ptr<AdminServer> server(new AdminServer(path, runtime));
  auto listener = Listener::open(
      *std::move(socket),
      {connections_max, admin_refusal("busy", "too many admin connections; close one") + "\n",
       std::bind_front(&AdminServer::serve, server.get())});
  if (!listener) return listener.error();
  server->listener_ = *std::move(listener);
  return server;
}

AdminServer::~AdminServer() {
  listener_.reset();
  ::unlink(path_.c_str());
}

// Takes the first line off, or several that are plain writes, and gives a line for each.
std::string AdminServer::answer(Visit& visit, std::string_view& lines, AdminSession& session,
                                std::optional<RequestSlot>& slot) {
  visit.begin_work();
  const bool may_take_long =
      slot.emplace(requests_, visit, visit.closed()).is_within(long_requests_max);
  std::string answer = answer_plain_writes(runtime_, lines);
  if (answer.empty()) {
    const std::string_view line = lines.substr(0, lines.find('\n'));
    answer = answer_admin_request(runtime_, line, may_take_long, session) + "\n";
    lines.remove_prefix(line.size() + 1);
  }
  if (!session.watch) slot.reset();
  if (!session.watch && !session.held_files) visit.end_work();
  return answer;
}

void AdminServer::serve(Visit& visit) {
  using Time = Visit::Time;
  const int descriptor = visit.socket();
  const timeval limit{send_timeout_seconds, 0};
  ::setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  std::string received;
  std::size_t searched = 0;  // no end of a line before here
  char buffer[64 << 10];
  AdminSession session;
  std::optional<RequestSlot> slot;  // kept by a watch
  const std::unique_ptr<AdminWatch>& watch = session.watch;
  Time::time_point begun;  // the request of which a part is here
  const auto wait = [&] {
    const auto deadline = received.empty() ? Visit::never : begun + half_request_max;
    return visit.wait(deadline) == Visit::Woken::socket;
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
      const std::string said = answer(visit, lines, session, slot);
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
    if (const Status fits = runtime_.memory().check_request(received.size()); !fits) {
      write_all(descriptor, admin_refusal("limit_exceeded", fits.error().message) + "\n");
      break;
    }
    if (received.size() > request_bytes_max) {
      write_all(descriptor, admin_refusal("limit_exceeded", request_too_large().message) + "\n");
      break;
    }
  }
  if (!received.empty() && Time::now() >= begun + half_request_max) {
    write_all(descriptor,
              admin_refusal("timeout", "timed out waiting for the rest of the request") + "\n");
  }
  if (watch && received.empty()) stream_lines(visit, *watch);
}

}  // namespace rejoin::node
