#include "doors/listener.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <utility>

#include "api/cancellation.h"
#include "rejoin/transport/blocked_signals.h"

namespace rejoin::node {

Visit::Woken Visit::wait(Time::time_point deadline, short events, int other) const {
  pollfd waits[] = {{stop_event_, POLLIN, 0}, {socket(), events, 0}, {other, POLLIN, 0}};
  for (;;) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Time::now()).count();
    const auto timeout = static_cast<int>(std::clamp<std::int64_t>(left, 0, INT_MAX));
    const int found = ::poll(waits, std::size(waits), deadline == never ? -1 : timeout);
    if (found < 0 && errno == EINTR) continue;
    if (found < 0 || waits[0].revents != 0) return Woken::stop;
    if (found == 0) return Woken::deadline;
    return waits[1].revents != 0 ? Woken::socket : Woken::other;
  }
}

Result<std::unique_ptr<Listener>> Listener::open(Descriptor socket, Door door) {
  Descriptor stop_event(::eventfd(0, EFD_CLOEXEC));
  if (stop_event.get() < 0) return make_error(ErrorCode::io, "cannot create an eventfd");
  Descriptor hangups(::epoll_create1(EPOLL_CLOEXEC));
  if (hangups.get() < 0) return make_error(ErrorCode::io, "cannot create an epoll instance");
  return std::unique_ptr<Listener>(
      new Listener(std::move(socket), std::move(stop_event), std::move(hangups), std::move(door)));
}

Listener::Listener(Descriptor socket, Descriptor stop_event, Descriptor hangups, Door door)
    : socket_(std::move(socket)),
      stop_event_(std::move(stop_event)),
      hangups_(std::move(hangups)),
      door_(std::move(door)),
      thread_(transport::background_thread([this] { accept_all(); })) {}

Listener::~Listener() {
  ::eventfd_write(stop_event_.get(), 1);
  thread_.join();
  join_ended(true);
}

void Listener::accept_all() {
  constexpr int pause_ms = 100;  // after a failure that would otherwise repeat at once
  for (;;) {
    pollfd waits[] = {
        {stop_event_.get(), POLLIN, 0}, {socket_.get(), POLLIN, 0}, {hangups_.get(), POLLIN, 0}};
    if (::poll(waits, std::size(waits), -1) < 0) continue;
    if (waits[0].revents != 0) return;
    report_hangups();
    join_ended(false);  // first: it may be their descriptors that are lacking
    if (waits[1].revents == 0) continue;
    Descriptor accepted(::accept4(socket_.get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (accepted.get() < 0) {
      ::poll(waits, 1, pause_ms);
    } else if (make_room()) {
      begin(std::move(accepted));
    } else {
      write_all(accepted.get(), door_.when_full);
    }
  }
}

// A lack of memory or of threads costs this one its connection, and nobody else anything.
void Listener::begin(Descriptor socket) try {
  std::list<Visit> one;
  Visit& visit = one.emplace_back(std::move(socket), stop_event_.get());
  visit.thread_ = std::thread([this, &visit] {
    thread_cancellation() = visit.closed();
    try {
      door_.serve(visit);
    } catch (const std::exception&) {
    }
    ::shutdown(visit.socket(), SHUT_RDWR);  // it is closed when the thread has been joined
    visit.ended_.store(true);
  });
  epoll_event interest{EPOLLRDHUP | EPOLLET, {&visit}};
  ::epoll_ctl(hangups_.get(), EPOLL_CTL_ADD, visit.socket(), &interest);
  visits_.splice(visits_.end(), one);
} catch (const std::exception&) {
}

void Listener::report_hangups() {
  for (epoll_event event{}; ::epoll_wait(hangups_.get(), &event, 1, 0) == 1;) {
    Visit& visit = *static_cast<Visit*>(event.data.ptr);
    visit.input_ended_.request_stop();
    if ((event.events & (EPOLLHUP | EPOLLERR)) != 0) visit.closed_.request_stop();
  }
}

bool Listener::make_room() {
  std::size_t count = 0;
  Visit* idlest = nullptr;
  for (Visit& visit : visits_) {
    if (visit.sent_away_) continue;
    ++count;
    if (!idlest || visit.idle_since_.load() < idlest->idle_since_.load()) idlest = &visit;
  }
  if (count < door_.connections_max) return true;
  if (!idlest || idlest->idle_since_.load() == Visit::never) return false;
  idlest->sent_away_ = true;
  ::shutdown(idlest->socket(), SHUT_RDWR);
  return true;
}

void Listener::join_ended(bool all) {
  visits_.remove_if([this, all](Visit& visit) {
    if (!all && !visit.ended_.load()) return false;
    visit.thread_.join();
    // Closing would not remove it while a forked child holds a copy of the descriptor.
    ::epoll_ctl(hangups_.get(), EPOLL_CTL_DEL, visit.socket(), nullptr);
    return true;
  });
}

}  // namespace rejoin::node
