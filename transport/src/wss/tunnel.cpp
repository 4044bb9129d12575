#include "wss/tunnel.h"

#include <algorithm>
#include <random>
#include <system_error>
#include <utility>

#include "platform/tcp_socket.h"
#include "rejoin/transport/blocked_signals.h"
#include "websocket/frames.h"

namespace rejoin::transport {
namespace {

using std::chrono::steady_clock;

// Below the idle timeouts of proxies: 30 s is the shortest that is common, and 60 s the usual one.
constexpr std::chrono::seconds default_ping_interval{25};
constexpr std::chrono::seconds metered_ping_interval{50};
constexpr std::chrono::seconds pong_timeout_min{10};
constexpr std::chrono::milliseconds working_link_min{1000};

// One side is read only when the other has taken everything, so backpressure reaches ZeroMQ.
pollfd poll_item(const TlsSocket& socket, bool may_read) {
  const int events = (may_read ? POLLIN : 0) | (socket.needs_to_write() ? POLLOUT : 0);
  return {socket.descriptor(), static_cast<short>(events), 0};
}

bool has_input(const pollfd& item) { return (item.revents & ~POLLOUT) != 0; }

}  // namespace

Result<std::unique_ptr<Tunnel>> Tunnel::open(const std::string& endpoint, const ZmqOptions& options,
                                             std::shared_ptr<EventFd> on_failure) {
  const auto cannot_start = [&](const std::string& reason) {
    return make_error(ErrorCode::io, "cannot start the loopback relay: " + reason, endpoint);
  };
  REJOIN_TRY_ASSIGN(Url target, parse_wss_endpoint(endpoint));
  Result<Descriptor> listening = listen_tcp("127.0.0.1:0");
  if (!listening) return cannot_start(listening.error().message);
  std::unique_ptr<Tunnel> tunnel(
      new Tunnel(std::move(target), options, *std::move(listening), std::move(on_failure)));
  if (tunnel->waits_.wakeup()->fd() < 0) return cannot_start("too many open files");
  try {
    tunnel->thread_ = background_thread([self = tunnel.get()] { self->run(); });
  } catch (const std::system_error& failure) {
    return cannot_start(failure.what());
  }
  return tunnel;
}

Tunnel::Tunnel(Url target, const ZmqOptions& options, Descriptor listening,
               std::shared_ptr<EventFd> on_failure)
    : pause_min_(std::max(options.reconnect_ms_min, 1)),
      pause_max_(std::max(options.reconnect_ms_max, options.redial_after_ms)),
      ping_interval_(options.wss.ping_interval),
      listening_(std::move(listening)),
      local_endpoint_("tcp://" + own_address(listening_.get())),
      on_failure_(std::move(on_failure)),
      connector_(std::move(target), options, waits_) {}

Tunnel::~Tunnel() {
  waits_.stop();
  if (thread_.joinable()) thread_.join();
}

std::string Tunnel::failure() const {
  const std::lock_guard guard(mutex_);
  return failure_;
}

void Tunnel::set_failure(std::string reason) {
  const std::lock_guard guard(mutex_);
  if (std::exchange(failure_, std::move(reason)) != failure_) on_failure_->raise();
}

steady_clock::time_point Tunnel::busy_until() const {
  return std::min(busy_until_.load(), steady_clock::now());
}

std::chrono::milliseconds Tunnel::ping_interval() const {
  if (ping_interval_.count() > 0) return ping_interval_;
  return is_metered_ ? metered_ping_interval : default_ping_interval;
}

// ZeroMQ always reaches the loopback port, so it does not back off. This thread does.
void Tunnel::run() {
  std::minstd_rand jitter(
      static_cast<std::uint32_t>(steady_clock::now().time_since_epoch().count()));
  for (auto pause = pause_min_; !waits_.is_stopped(); pause = std::min(2 * pause, pause_max_)) {
    pollfd dealer{listening_.get(), POLLIN, 0};
    while (dealer.revents == 0 && waits_.wait(steady_clock::time_point::max(), &dealer)) continue;
    if (waits_.is_stopped()) return;
    try {
      busy_until_ = steady_clock::time_point::max();
      Result<OpenWebSocket> remote = connector_.connect();
      busy_until_ = steady_clock::now();
      was_closed_by_node_ = false;
      set_failure(remote ? "" : remote.error().message);
      TlsSocket local(accept_latest());
      const auto opened = steady_clock::now();
      if (remote && local.descriptor() >= 0) relay(local, *remote);
      // A node that rejects the key also closes the link, and may be slow to do so.
      const auto lasted = steady_clock::now() - opened;
      if (lasted >= (was_closed_by_node_ ? pause_max_ : working_link_min)) pause = pause_min_;
    } catch (const std::bad_alloc&) {  // NOLINT(bugprone-empty-catch): only this attempt fails
    }
    const auto retry_at = steady_clock::now() + pause / 2 + pause * (jitter() % 512) / 1024;
    while (waits_.wait(retry_at)) continue;
  }
}

// ZeroMQ has given up the earlier connections.
Descriptor Tunnel::accept_latest() const {
  Descriptor latest;
  while (true) {
    Descriptor next = accept_connection(listening_.get());
    if (next.get() < 0) return latest;
    latest = std::move(next);
  }
}

void Tunnel::relay(TlsSocket& local, OpenWebSocket& remote) {
  websocket::Framing framing(websocket::Framing::Role::client);
  std::string from_local;
  std::string to_local;
  std::string to_remote;
  auto received_at = steady_clock::now();
  auto deadline = received_at + ping_interval();
  bool awaits_pong = false;
  while (!waits_.is_stopped()) {
    const bool is_open = framing.read(remote.received, to_local);
    was_closed_by_node_ = framing.close_code() == websocket::closed_by_transport;
    if (to_remote.empty()) framing.answer_ping(to_remote);
    if (!local.send(to_local) || !is_open || !remote.socket.send(to_remote)) return;

    pollfd near = poll_item(local, to_remote.empty());
    pollfd far = poll_item(remote.socket, to_local.empty());
    if (!waits_.wait(deadline, &near, &far)) {
      // The link may have turned out to be metered meanwhile.
      deadline = std::max(deadline, received_at + ping_interval());
      if (steady_clock::now() < deadline) continue;
      // A pong that this thread does not read is not late.
      if (std::exchange(awaits_pong, to_local.empty())) return;
      framing.ping(to_remote);
      deadline = steady_clock::now() +
                 std::max<std::chrono::milliseconds>(ping_interval(), pong_timeout_min);
    }
    if (has_input(far)) {
      if (!remote.socket.receive(remote.received)) return;
      received_at = steady_clock::now();
      deadline = received_at + ping_interval();
      awaits_pong = false;
    }
    if (has_input(near)) {
      if (!local.receive(from_local)) return;
      framing.write(from_local, to_remote);
      from_local.clear();
    }
  }
}

}  // namespace rejoin::transport
