#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>
#include <vector>
#include <zmq.hpp>

#include "rejoin/transport/blocked_signals.h"
#include "rejoin/transport/discovery.h"
#include "wire/message.h"
#include "zmq_impl.h"

namespace rejoin::transport {
namespace {

std::uint64_t inode_of(int descriptor) {
  struct stat about {};
  return fstat(descriptor, &about) == 0 ? about.st_ino : 0;
}

}  // namespace
namespace {

// What is taken from one socket before the others have their turn. The bytes bound what waits in
// memory beside the sockets' own queues.
constexpr std::size_t turn_messages_max = 64;
constexpr std::size_t turn_bytes_max = 1u << 20;

constexpr int sockets_max = 4096;
// How often at most the time is looked at while some peer is not connected.
constexpr auto redial_check_interval = std::chrono::seconds(1);
}  // namespace

Status ZmqTransport::Impl::start() {
  const BlockedSignals blocked;  // ZeroMQ starts its threads with the first socket
  if (!is_valid_name(options.name)) {
    return make_error(ErrorCode::invalid_argument, "the node has an invalid name", options.name);
  }
  if (auto status = check_keys(options); !status) return status;
  if (wakeup->fd() < 0) {
    return make_error(ErrorCode::io,
                      std::string("cannot create an eventfd: ") + zmq_strerror(errno));
  }
  context.set(zmq::ctxopt::max_sockets, sockets_max);
  if (has_keys(options)) {
    authenticator = std::make_unique<Authenticator>(context, names_by_key(options));
  }
  if (!options.listen.empty()) {
    if (auto valid = check_listen(options.listen); !valid) return valid;
    auto opened = Listener::open(options.listen);
    if (!opened) return std::move(opened).error();
    listener = *std::move(opened);
    router = listening_router(context, options, *listener);
  }
  for (const auto& [peer, at] : options.peers) {
    if (auto status = dial(peer, at); !status) return status;
  }
  rebuild_poll_items();
  return {};
}

Status ZmqTransport::Impl::dial(const std::string& peer, const std::string& at) {
  const auto known = peers.find(peer);
  if (known != peers.end() && known->second.endpoint == at) return {};
  if (auto valid = check_dial(options, peer, at); !valid) return valid;
  Dealer dealer;
  if (const std::string host = named_host(at); !host.empty()) {
    dealer.endpoint = at;
    dealer.since = std::chrono::steady_clock::now();
    host_names.ask(host, std::chrono::seconds(0));
  } else {
    std::unique_ptr<Tunnel> tunnel;
    if (is_wss(at)) {
      REJOIN_TRY_ASSIGN(tunnel, Tunnel::open(at, options, wakeup));
    }
    const Way way{tunnel ? tunnel->local_endpoint() : at, keys_of(options, peer).front()};
    REJOIN_TRY_ASSIGN(dealer, dialled(context, options, peer, at, way));
    dealer.tunnel = std::move(tunnel);
  }
  if (known != peers.end()) note_disconnected(peer);
  peers.insert_or_assign(peer, std::move(dealer));
  rebuild_poll_items();
  return {};
}

void ZmqTransport::Impl::hang_up(const std::string& peer) {
  if (peers.erase(peer) == 0) return;
  note_disconnected(peer);
  rebuild_poll_items();
}

void ZmqTransport::Impl::note_disconnected(const std::string& peer) {
  if (disconnected.size() < sockets_max) disconnected.insert(peer);  // nobody may ever ask
}

void ZmqTransport::Impl::read_dealer_monitor(const std::string& peer, Dealer& dealer) {
  const bool was_connected = dealer.connected;
  const bool was_lost = dealer.read_monitor();
  if (was_lost) note_disconnected(peer);
  const bool is_new = dealer.connected && (was_lost || !was_connected);
  if (is_new && options.on_connected) options.on_connected(peer);
}

void ZmqTransport::Impl::redial_the_lost() {
  host_names.update();
  for (auto& [name, peer] : peers) {
    if (!peer.connected && peer.socket.handle()) read_dealer_monitor(name, peer);
    if (peer.connected) continue;
    if (const auto way = next_way(name, peer)) redial(name, peer, *way);
    if (const std::string host = named_host(peer.endpoint); !host.empty()) {
      host_names.ask(host, std::chrono::milliseconds(options.reconnect_ms_max));
    }
  }
}

std::vector<Way> ZmqTransport::Impl::ways_to(const std::string& name, const Dealer& peer) const {
  std::vector<std::string> addresses;
  const std::string host = named_host(peer.endpoint);
  if (host.empty()) addresses.push_back(peer.way.address);
  for (const std::string& address : host_names.addresses(host)) {
    addresses.push_back(with_host(peer.endpoint, address));
  }
  std::vector<Way> ways;
  for (const std::string& address : addresses) {
    for (const std::string& key : keys_of(options, name)) ways.push_back({address, key});
  }
  return ways;
}

// The next one when this one has failed: at once as long as there are more, and then at the pace at
// which ZeroMQ goes on by itself where there is but one.
std::optional<Way> ZmqTransport::Impl::next_way(const std::string& name, const Dealer& peer) const {
  const std::vector<Way> ways = ways_to(name, peer);
  if (ways.empty()) return std::nullopt;
  const auto present = std::find(ways.begin(), ways.end(), peer.way);
  if (present == ways.end()) return ways.front();
  const auto lost_for = std::chrono::steady_clock::now() - peer.since;
  const bool is_last = std::next(present) == ways.end();
  const bool begins_anew = (ways.size() > 1 || peer.failures.key_refused) &&
                           lost_for >= std::chrono::milliseconds(options.reconnect_ms_max);
  const bool is_over = peer.is_stalled(std::chrono::milliseconds(options.redial_after_ms)) ||
                       (peer.failed && (!is_last || begins_anew));
  if (!is_over) return std::nullopt;
  return is_last ? ways.front() : *std::next(present);
}

void ZmqTransport::Impl::redial(const std::string& name, Dealer& peer, const Way& way) {
  if (peer.is_stalled(std::chrono::milliseconds(options.redial_after_ms)) && peer.handshake_since) {
    ++peer.failures.slow_handshakes;
  }
  peer.since = std::chrono::steady_clock::now();  // should dialling fail
  peer.handshake_since.reset();
  auto again = dialled(context, options, name, peer.endpoint, way);
  if (!again) return;
  if (peer.connected) note_disconnected(name);
  again->failures = std::move(peer.failures);
  again->tunnel = std::move(peer.tunnel);
  peer = *std::move(again);
  rebuild_poll_items();
}

// ---- Messages ----

bool ZmqTransport::Impl::send(const std::string& peer, std::uint64_t process,
                              const std::string& bytes) {
  // One that is too long would cost the connection: the receiver cuts it.
  const bool fits = bytes.size() <= message_bytes_max;
  const auto found = peers.find(peer);
  Dealer* const dealer =
      found != peers.end() && found->second.socket.handle() ? &found->second : nullptr;
  const Routes::Route route = routes.find(peer, process, dealer ? dealer->process : any_process);
  bool sent = false;
  if (fits && dealer && route.try_outgoing) {
    sent = zmq_send(dealer->socket.handle(), bytes.data(), bytes.size(), ZMQ_DONTWAIT) >= 0;
    check_for_input(dealer->socket.handle());
  }
  if (fits && route.incoming && !sent) {
    sent = send_back(*route.incoming, bytes);
    check_for_input(router.socket.handle());
  }
  if (!sent) {
    messages_dropped.fetch_add(1, std::memory_order_relaxed);
    return false;
  }
  messages_sent.fetch_add(1, std::memory_order_relaxed);
  bytes_sent.fetch_add(bytes.size(), std::memory_order_relaxed);
  return true;
}

bool ZmqTransport::Impl::send_back(Routes::Connection connection, const std::string& bytes) {
  const std::string& id = dialled_in.at(connection).routing_id;
  // The ROUTER decides at the first part whether the peer is there and has room for the message.
  if (zmq_send(router.socket.handle(), id.data(), id.size(), ZMQ_DONTWAIT | ZMQ_SNDMORE) >= 0) {
    return zmq_send(router.socket.handle(), bytes.data(), bytes.size(), ZMQ_DONTWAIT) >= 0;
  }
  if (errno == EHOSTUNREACH) {
    note_disconnected(dialled_in.at(connection).name);
    routes.close(connection);
    dialled_in.erase(connection);
  }
  return false;
}

// A ROUTER in raw mode drops the queue to which an empty message is sent, but libzmq keeps the
// socket open. Its descriptor may have been reused, so it is shut down only if the ROUTER still
// knows the connection and the socket is the same.
void ZmqTransport::Impl::close_incoming(std::string_view routing_id, int descriptor,
                                        std::uint64_t inode) {
  void* const socket = router.socket.handle();
  const auto set_raw = [&](int is_raw) {
    zmq_setsockopt(socket, ZMQ_ROUTER_RAW, &is_raw, sizeof is_raw);
  };
  set_raw(1);
  const bool has_room =
      zmq_send(socket, routing_id.data(), routing_id.size(), ZMQ_DONTWAIT | ZMQ_SNDMORE) >= 0;
  const bool is_open = has_room || errno == EAGAIN;
  if (has_room) zmq_send(socket, "", 0, ZMQ_DONTWAIT);
  set_raw(0);
  check_for_input(socket);

  const int copy = is_open ? fcntl(descriptor, F_DUPFD_CLOEXEC, 0) : -1;
  if (copy < 0) return;
  if (inode_of(copy) == inode) ::shutdown(copy, SHUT_RDWR);
  ::close(copy);
}

std::optional<std::string> ZmqTransport::Impl::admit(const zmq::message_t& routing_id,
                                                     zmq::message_t& message) {
  const char* const claimed = zmq_msg_gets(message.handle(), "Identity");
  if (claimed == nullptr || !is_valid_name(claimed)) return std::nullopt;
  std::string name = claimed;
  const int descriptor = zmq_msg_get(message.handle(), ZMQ_SRCFD);
  bool is_authorized = true;
  std::string key;
  if (has_keys(options)) {
    if (const char* presented = zmq_msg_gets(message.handle(), "User-Id")) key = presented;
    const std::string holder = authenticator->holder_of(key);
    is_authorized = key_holder(options, name) == holder;
    if (holder.empty()) {  // it was removed after the handshake
      close_incoming(routing_id.to_string_view(), descriptor, inode_of(descriptor));
    } else if (!is_authorized) {
      note_refused("the node with the key of " + holder + " identifies itself as " + name);
    }
  }
  const auto connection = static_cast<Routes::Connection>(descriptor);
  const auto known = dialled_in.find(connection);
  if (known != dialled_in.end() && known->second.routing_id != routing_id.to_string_view()) {
    routes.close(connection);
    dialled_in.erase(known);
  }
  if (!routes.admit(connection, name, is_authorized, message.to_string_view())) return std::nullopt;
  if (!dialled_in.contains(connection)) {
    dialled_in[connection] = {routing_id.to_string(), name, key, inode_of(descriptor)};
  }
  return name;
}

void ZmqTransport::Impl::rebuild_poll_items() {
  poll_items.clear();
  watched.clear();
  const auto add = [this](zmq::socket_t& socket, Source source, decltype(Watched::peer) peer) {
    poll_items.push_back({socket.get(zmq::sockopt::fd), POLLIN, 0});
    watched.push_back({source, peer, socket.handle()});
  };
  poll_items.push_back({wakeup->fd(), POLLIN, 0});
  watched.push_back({Source::wake_up, nullptr, nullptr, false});
  if (router.socket.handle()) {
    add(router.socket, Source::router, nullptr);
    add(router.monitor, Source::router_monitor, nullptr);
  }
  for (auto& peer : peers) {
    if (!peer.second.socket.handle()) continue;
    add(peer.second.socket, Source::dealer, &peer);
    add(peer.second.monitor, Source::monitor, &peer);
  }
}

// The thread that receives may be asleep, if another one sends.
void ZmqTransport::Impl::check_for_input(void* socket) {
  const auto item = std::ranges::find(watched, socket, &Watched::socket);
  if (item == watched.end() || item->may_have_input) return;
  int events = ZMQ_POLLIN;
  std::size_t size = sizeof events;
  zmq_getsockopt(socket, ZMQ_EVENTS, &events, &size);
  item->may_have_input = (events & ZMQ_POLLIN) != 0;
  if (item->may_have_input) wakeup->raise();
}

// Waits until something comes, the timeout passes or there is another reason to look around.
// zmq_poll() would make two system calls for every socket, before and after it sleeps.
void ZmqTransport::Impl::poll(std::chrono::steady_clock::duration timeout,
                              std::unique_lock<std::mutex>* lock) {
  const bool some_are_lost = std::any_of(peers.begin(), peers.end(),
                                         [](const auto& peer) { return !peer.second.connected; });
  if (some_are_lost) {
    redial_the_lost();
    const auto check = std::min<std::chrono::steady_clock::duration>(
        redial_check_interval, std::chrono::milliseconds(options.redial_after_ms));
    timeout = std::min(timeout, check);
  }
  if (std::ranges::any_of(watched, &Watched::may_have_input)) timeout = {};
  const auto millis = std::chrono::ceil<std::chrono::milliseconds>(timeout).count();
  if (lock != nullptr) lock->unlock();
  const int found = ::poll(poll_items.data(), poll_items.size(), static_cast<int>(millis));
  if (lock != nullptr) lock->lock();
  if (found < 0) return;  // a signal
  // `woken` tells whether there was a wake-up; the eventfd only ends the poll, and may be late.
  if (poll_items[0].revents != 0) wakeup->lower();
  const std::size_t sockets = poll_items.size() - 1;
  for (std::size_t turn = 0; turn < sockets; ++turn) {
    const std::size_t item = 1 + (first_turn + turn) % sockets;
    if (!std::exchange(watched[item].may_have_input, false) && poll_items[item].revents == 0)
      continue;
    if (watched[item].source == Source::monitor) {
      auto& [name, dealer] = *watched[item].peer;
      read_dealer_monitor(name, dealer);
    } else if (watched[item].source == Source::router_monitor) {
      read_router_monitor();
    } else {
      watched[item].may_have_input = take_turn(item);
    }
  }
  if (sockets > 0) first_turn = (first_turn + 1) % sockets;
}

bool ZmqTransport::Impl::take_turn(std::size_t item) {
  std::size_t bytes = 0;
  for (std::size_t n = 0; n < turn_messages_max && bytes < turn_bytes_max; ++n) {
    const auto taken = take_one(item);
    if (!taken) return errno == EINTR;
    bytes += *taken;
  }
  return true;
}

std::optional<std::size_t> ZmqTransport::Impl::take_one(std::size_t item) {
  void* socket = watched[item].socket;
  const bool came_by_router = watched[item].source == Source::router;
  zmq::message_t part;
  if (zmq_msg_recv(part.handle(), socket, ZMQ_DONTWAIT) < 0) return std::nullopt;

  Incoming incoming;
  bool usable = true;
  std::size_t parts = 1;
  if (!came_by_router) {
    auto& [name, dealer] = *watched[item].peer;
    incoming.from = name;
    if (dealer.process == any_process) dealer.process = process_of(part.to_string_view());
  } else {
    // The ROUTER puts the connection's routing id before the message.
    const zmq::message_t routing_id = std::move(part);
    if (zmq_msg_recv(part.handle(), socket, ZMQ_DONTWAIT) < 0) return std::nullopt;
    if (!part.more() && part.to_string_view() == name_request) {
      // The connection is not a route: it ends with the answer.
      const std::string answer = std::string(name_answer_prefix) + options.name;
      if (zmq_send(socket, routing_id.data(), routing_id.size(), ZMQ_DONTWAIT | ZMQ_SNDMORE) >= 0) {
        zmq_send(socket, answer.data(), answer.size(), ZMQ_DONTWAIT);
      }
      return part.size();
    }
    const std::optional<std::string> name = admit(routing_id, part);
    usable = name.has_value();
    incoming.from = name.value_or("");
  }
  const std::size_t bytes = part.size();
  if (usable && !part.more()) incoming.bytes = part.to_string();
  while (part.more()) {
    ++parts;
    if (zmq_msg_recv(part.handle(), socket, ZMQ_DONTWAIT) < 0) break;
  }
  if (usable && parts == 1) {
    messages_received.fetch_add(1, std::memory_order_relaxed);
    bytes_received.fetch_add(bytes, std::memory_order_relaxed);
    if (const auto dealer = peers.find(incoming.from); dealer != peers.end()) {
      dealer->second.heard_at = std::chrono::steady_clock::now();
    }
    ready.push_back(std::move(incoming));
  } else {
    messages_refused.fetch_add(1, std::memory_order_relaxed);
  }
  return bytes;
}

ZmqTransport::ZmqTransport(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
ZmqTransport::~ZmqTransport() = default;

Result<std::unique_ptr<ZmqTransport>> ZmqTransport::open(ZmqOptions options) {
  try {
    auto impl = std::make_unique<Impl>(std::move(options));
    if (auto status = impl->start(); !status) return std::move(status).error();
    return std::unique_ptr<ZmqTransport>(new ZmqTransport(std::move(impl)));
  } catch (const zmq::error_t& e) {
    return make_error(ErrorCode::io,
                      std::string("cannot initialize ZeroMQ: ") + zmq_strerror(e.num()));
  }
}

std::string ZmqTransport::listen_endpoint() const {
  return impl_->listener ? impl_->listener->endpoint() : "";
}

Status ZmqTransport::dial(const std::string& peer, const std::string& endpoint) {
  return impl_->dial(peer, endpoint);
}

void ZmqTransport::hang_up(const std::string& peer) { impl_->hang_up(peer); }

void ZmqTransport::give_up_if_silent(const std::string& peer) {
  const auto found = impl_->peers.find(peer);
  if (found == impl_->peers.end() || !found->second.connected) return;
  Dealer& dealer = found->second;
  const auto silence = std::chrono::steady_clock::now() - std::max(dealer.since, dealer.heard_at);
  if (silence >= std::chrono::milliseconds(impl_->options.redial_after_ms)) {
    impl_->redial(peer, dealer, Way(dealer.way));
  }
}

void ZmqTransport::update_metered(const std::function<bool(const std::string&)>& is_metered) {
  for (auto& [name, peer] : impl_->peers) {
    if (peer.tunnel) peer.tunnel->set_metered(is_metered(name));
  }
}

bool ZmqTransport::is_connected(const std::string& peer) const {
  const auto dialled = impl_->peers.find(peer);
  if (dialled != impl_->peers.end() && dialled->second.connected) return true;
  return std::ranges::any_of(impl_->dialled_in, [&](const auto& entry) {
    const auto& [descriptor, accepted] = entry;
    return accepted.name == peer && inode_of(static_cast<int>(descriptor)) == accepted.inode;
  });
}

std::set<std::string> ZmqTransport::take_disconnected() {
  return std::exchange(impl_->disconnected, {});
}

Status ZmqTransport::set_keys(const ZmqOptions& options) {
  try {
    return impl_->set_keys(options);
  } catch (const zmq::error_t& e) {
    return make_error(ErrorCode::io,
                      std::string("cannot create a socket: ") + zmq_strerror(e.num()));
  }
}

KeyTroubles ZmqTransport::key_troubles() const { return impl_->key_troubles(); }

std::map<std::string, std::string> ZmqTransport::not_found() const {
  std::map<std::string, std::string> reasons;
  for (const auto& [name, peer] : impl_->peers) {
    if (peer.connected) continue;
    if (std::string failure = peer.tunnel ? peer.tunnel->failure() : ""; !failure.empty()) {
      reasons.emplace(name, std::move(failure));
    }
    const std::string host = named_host(peer.endpoint);
    const std::string& reason = impl_->host_names.failure(host);
    if (!reason.empty()) reasons.emplace(name, "cannot resolve " + host + ": " + reason);
  }
  return reasons;
}

bool ZmqTransport::send(const std::string& peer, const std::string& bytes) {
  return impl_->send(peer, any_process, bytes);
}

bool ZmqTransport::send_to_process(const std::string& peer, std::uint64_t process,
                                   const std::string& bytes) {
  return impl_->send(peer, process, bytes);
}

void ZmqTransport::Impl::wait_for_input(std::chrono::microseconds timeout,
                                        std::unique_lock<std::mutex>* lock) {
  using std::chrono::steady_clock;
  constexpr std::chrono::microseconds longest = std::chrono::hours(1);
  const auto deadline =
      steady_clock::now() + std::clamp(timeout, std::chrono::microseconds(0), longest);
  while (ready.empty()) {
    // What waits on the sockets goes before a wake-up; a wake-up goes before waiting.
    const auto left = woken.load(std::memory_order_acquire)
                          ? steady_clock::duration::zero()
                          : std::max(deadline - steady_clock::now(), steady_clock::duration::zero());
    poll(left, lock);
    if (!ready.empty()) return;
    if (woken.exchange(false, std::memory_order_acq_rel) || left == left.zero()) return;
  }
}

std::optional<Incoming> ZmqTransport::receive(std::chrono::microseconds timeout) {
  impl_->wait_for_input(timeout, nullptr);
  if (impl_->ready.empty()) return std::nullopt;
  Incoming incoming = std::move(impl_->ready.front());
  impl_->ready.pop_front();
  return incoming;
}

std::vector<Incoming> ZmqTransport::receive_some(std::chrono::microseconds timeout,
                                                 std::size_t bytes_max,
                                                 std::unique_lock<std::mutex>& lock) {
  impl_->wait_for_input(timeout, &lock);
  impl_->woken.exchange(false, std::memory_order_acq_rel);
  std::vector<Incoming> some;
  for (std::size_t bytes = 0; !impl_->ready.empty() && bytes < bytes_max;) {
    bytes += sizeof(Incoming) + impl_->ready.front().bytes.size();
    some.push_back(std::move(impl_->ready.front()));
    impl_->ready.pop_front();
  }
  return some;
}

void ZmqTransport::wake() {
  if (!impl_->woken.exchange(true, std::memory_order_acq_rel)) impl_->wakeup->raise();
}

TrafficCounters ZmqTransport::counters() const {
  return TrafficCounters{
      .messages_sent = impl_->messages_sent.load(std::memory_order_relaxed),
      .messages_received = impl_->messages_received.load(std::memory_order_relaxed),
      .bytes_sent = impl_->bytes_sent.load(std::memory_order_relaxed),
      .bytes_received = impl_->bytes_received.load(std::memory_order_relaxed),
      .messages_dropped = impl_->messages_dropped.load(std::memory_order_relaxed),
      .messages_refused = impl_->messages_refused.load(std::memory_order_relaxed),
      .peers_refused = impl_->authenticator ? impl_->authenticator->refused() : 0};
}

}  // namespace rejoin::transport
