#include "zmq_sockets.h"

#include <arpa/inet.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <set>

#include "authenticator.h"
#include "host_names.h"
#include "wire/message.h"

namespace rejoin::transport {
namespace {

// ZeroMQ's greeting and CURVE take four round trips, after up to six for a wss:// connection.
constexpr int handshake_ms_max = 30'000;
constexpr int handshake_steps_max = 3;  // in multiples of ZmqOptions::redial_after_ms
// ZMQ_ZAP_ENFORCE_DOMAIN, which zmq.h shows to those only who ask for its drafts.
constexpr int zap_enforce_domain = 93;

// TCP asks by itself whether a connection that is not used is still there, for 104 bytes. A node
// that nobody can dial does so just within the two minutes after which a NAT box may forget it, for
// nothing would reach it any more. All others only must not keep dead connections for ever.
constexpr int keepalive_behind_nat_s = 115;
constexpr int keepalive_dialled_s = 15 * 60;
constexpr int keepalive_accepted_s = 2 * 60 * 60;
constexpr int keepalive_interval_s = 10;
constexpr int keepalive_count = 3;
// Without heartbeats: for how long TCP repeats what is not acknowledged.
constexpr int undelivered_ms_max = 8'000;

Error invalid(std::string message, const std::string& where) {
  return make_error(ErrorCode::invalid_argument, std::move(message), where);
}

// "[fd00::7]", "[fe80::7%eth0]"
bool is_ipv6_in_brackets(const std::string& host) {
  if (host.size() < 2 || host.front() != '[' || host.back() != ']') return false;
  in6_addr address;
  const std::string inside = host.substr(1, host.size() - 2);
  return inet_pton(AF_INET6, inside.substr(0, inside.find('%')).c_str(), &address) == 1;
}

Status check_endpoint(const std::string& endpoint, const char* example) {
  const auto wrong = [&] {
    return invalid(std::string("not a valid endpoint; expected one like ") + example +
                       " or, for IPv6, tcp://[fd00::7]:7000",
                   endpoint);
  };
  constexpr std::size_t host_at = std::char_traits<char>::length("tcp://");
  const auto colon = endpoint.rfind(':');
  if (!endpoint.starts_with("tcp://") || colon <= host_at) return wrong();
  const std::string host = endpoint.substr(host_at, colon - host_at);
  if (host.find_first_of("[]:") != std::string::npos && !is_ipv6_in_brackets(host)) return wrong();
  const char* begin = endpoint.data() + colon + 1;
  const char* end = endpoint.data() + endpoint.size();
  if (std::string_view(begin, end) == "*") return {};
  std::uint16_t port = 0;
  const auto [stop, error] = std::from_chars(begin, end, port);
  return error == std::errc() && stop == end ? Status() : wrong();
}

// Whether zmq_connect() accepts it.
bool is_connectable_host(std::string_view host) {
  const auto is_alphanumeric_or = [](std::string_view others, char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           others.find(c) != std::string_view::npos;
  };
  return is_alphanumeric_or("[", host.front()) &&
         std::ranges::all_of(host, [&](char c) { return is_alphanumeric_or("%*-.:;[]_", c); });
}

void configure(zmq::socket_t& socket, const ZmqOptions& options, int keepalive_idle_s) {
  socket.set(zmq::sockopt::linger, 0);
  socket.set(zmq::sockopt::sndhwm, options.high_water_mark);
  socket.set(zmq::sockopt::rcvhwm, options.high_water_mark);
  socket.set(zmq::sockopt::maxmsgsize, static_cast<std::int64_t>(message_bytes_max));
  socket.set(zmq::sockopt::handshake_ivl, handshake_ms_max);
  socket.set(zmq::sockopt::heartbeat_ivl, options.heartbeat_ms);
  socket.set(zmq::sockopt::heartbeat_timeout, 3 * options.heartbeat_ms);
  socket.set(zmq::sockopt::heartbeat_ttl, 3 * options.heartbeat_ms);
  if (options.heartbeat_ms == 0) socket.set(zmq::sockopt::tcp_maxrt, undelivered_ms_max);
  socket.set(zmq::sockopt::tcp_keepalive, 1);
  socket.set(zmq::sockopt::tcp_keepalive_idle, keepalive_idle_s);
  socket.set(zmq::sockopt::tcp_keepalive_intvl, keepalive_interval_s);
  socket.set(zmq::sockopt::tcp_keepalive_cnt, keepalive_count);
}

// A socket that hears these events of `watched`.
zmq::socket_t monitor_of(zmq::context_t& context, zmq::socket_t& watched, int events) {
  static std::atomic<std::uint64_t> monitors{0};
  const std::string address = "inproc://monitor-" + std::to_string(monitors.fetch_add(1));
  if (zmq_socket_monitor(watched.handle(), address.c_str(), events) != 0) throw zmq::error_t();
  zmq::socket_t monitor(context, zmq::socket_type::pair);
  monitor.set(zmq::sockopt::linger, 0);
  monitor.set(zmq::sockopt::rcvhwm, 0);  // with a bound the I/O thread would wait for us to read
  monitor.connect(address);
  return monitor;
}

// With nobody left to hear it, the telling would block ZeroMQ's I/O thread for ever.
void stop_monitoring(zmq::socket_t& socket) {
  if (socket.handle()) zmq_socket_monitor(socket.handle(), nullptr, 0);
}

constexpr int dealer_events = ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_DISCONNECTED |
                              ZMQ_EVENT_CLOSED | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH |
                              ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL |
                              ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL | ZMQ_EVENT_CONNECTED;

}  // namespace

bool CurveKeys::is_key(const std::string& text) {
  std::uint8_t key[32];
  return text.size() == 40 && text.find('\0') == std::string::npos &&
         zmq_z85_decode(key, text.c_str()) != nullptr;
}

Status check_keys(const ZmqOptions& options) {
  if (options.keys.public_key.empty() && options.keys.secret_key.empty()) {
    if (options.peer_public_keys.empty()) return {};
    return invalid("peer keys are set, but this node has no key of its own; give it a key pair",
                   options.name);
  }
  char derived[41] = {};
  const bool pair = CurveKeys::is_key(options.keys.secret_key) &&
                    zmq_curve_public(derived, options.keys.secret_key.c_str()) == 0 &&
                    options.keys.public_key == derived;
  if (!pair) return invalid("the public key does not match the secret key", options.name);
  std::set<std::string> seen;
  for (const auto& [name, first_key] : options.peer_public_keys) {
    if (!is_valid_name(name)) return invalid("a peer with a key has an invalid name", name);
    for (const std::string& key : keys_of(options, name)) {
      if (!CurveKeys::is_key(key))
        return invalid("the peer's public key is not 40 characters of Z85", name);
      if (!seen.insert(key).second) return invalid("another peer has the same public key", name);
    }
  }
  for (const auto& [name, keys] : options.further_public_keys) {
    if (options.peer_public_keys.contains(name)) continue;
    return invalid("a peer has additional public keys but no primary key", name);
  }
  return {};
}

std::string key_holder(const ZmqOptions& options, const std::string& peer) {
  return options.peer_public_keys.contains(peer) ? peer : any_node;
}

std::vector<std::string> keys_of(const ZmqOptions& options, const std::string& peer) {
  if (!has_keys(options)) return {""};
  const std::string holder = key_holder(options, peer);
  std::vector<std::string> keys;
  if (const auto first = options.peer_public_keys.find(holder);
      first != options.peer_public_keys.end()) {
    keys.push_back(first->second);
  }
  if (const auto further = options.further_public_keys.find(holder);
      further != options.further_public_keys.end()) {
    keys.insert(keys.end(), further->second.begin(), further->second.end());
  }
  return keys;
}

std::optional<SocketEvent> next_event(zmq::socket_t& monitor) {
  zmq::message_t event;
  if (zmq_msg_recv(event.handle(), monitor.handle(), ZMQ_DONTWAIT) < 0) return std::nullopt;
  // Number and value are in the first part; an address follows in the second.
  SocketEvent told;
  if (event.size() >= sizeof told.number + sizeof told.value) {
    const char* bytes = event.data<char>();
    std::memcpy(&told.number, bytes, sizeof told.number);
    std::memcpy(&told.value, bytes + sizeof told.number, sizeof told.value);
  }
  while (event.more() && zmq_msg_recv(event.handle(), monitor.handle(), ZMQ_DONTWAIT) >= 0) {
  }
  return told;
}

// ---- Listening ----

Router& Router::operator=(Router&& other) noexcept {
  socket.swap(other.socket);
  monitor.swap(other.monitor);
  return *this;
}

Router::~Router() { stop_monitoring(socket); }

Status check_listen(const std::string& endpoint) {
  return check_endpoint(endpoint, "tcp://0.0.0.0:7000");
}

Router listening_router(zmq::context_t& context, const ZmqOptions& options,
                        const Listener& listener) {
  Router router;
  zmq::socket_t& socket = router.socket;
  socket = zmq::socket_t(context, zmq::socket_type::router);
  configure(socket, options, keepalive_accepted_s);
  socket.set(zmq::sockopt::router_mandatory, true);  // to hear that a peer is absent
  // Even without keys and an authenticator: having a domain refuses those who speak ZMTP
  // before 3.0, at whose names libzmq 4.3.4 aborts when their connection is just going.
  socket.set(zmq::sockopt::zap_domain, Authenticator::domain);
  if (has_keys(options)) {
    socket.set(zmq::sockopt::curve_server, true);
    socket.set(zmq::sockopt::curve_secretkey, options.keys.secret_key);
    // Without it everybody would be let in while nobody checks keys.
    const int on = 1;
    if (zmq_setsockopt(socket.handle(), zap_enforce_domain, &on, sizeof on) != 0) {
      throw zmq::error_t();
    }
  }
  router.monitor =
      monitor_of(context, socket, ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_DISCONNECTED);
  listener.attach(socket);
  // Peers present their name as the routing id, but each connection needs an id of its own. In raw
  // mode a ROUTER generates the ids. The listeners copied the options at bind time, so they still
  // speak ZMTP. Turning the mode off again keeps the generated ids, and only stops an empty message
  // from closing its connection. The name is read from the connection's metadata instead.
  for (const int is_raw : {1, 0}) {
    if (zmq_setsockopt(socket.handle(), ZMQ_ROUTER_RAW, &is_raw, sizeof is_raw) != 0) {
      throw zmq::error_t();
    }
  }
  return router;
}

// ---- Dialling ----

Dealer& Dealer::operator=(Dealer&& other) noexcept {
  endpoint.swap(other.endpoint);
  std::swap(way, other.way);
  tunnel.swap(other.tunnel);
  socket.swap(other.socket);
  monitor.swap(other.monitor);
  std::swap(connected, other.connected);
  std::swap(failed, other.failed);
  std::swap(since, other.since);
  std::swap(heard_at, other.heard_at);
  std::swap(process, other.process);
  std::swap(handshake_since, other.handshake_since);
  std::swap(failures, other.failures);
  return *this;
}

Dealer::~Dealer() { stop_monitoring(socket); }

bool Dealer::read_monitor() {
  bool was_lost = false;
  while (const auto event = next_event(monitor)) {
    if (event->number == ZMQ_EVENT_CONNECTED) {  // by TCP only
      failures.evidence.note_handshake_started();
      handshake_since = std::chrono::steady_clock::now();
      continue;
    }
    handshake_since.reset();
    const bool was_connected = std::exchange(connected, false);
    failed = !was_connected;
    was_lost |= was_connected;
    if (was_connected) process = any_process;
    switch (event->number) {
      case ZMQ_EVENT_HANDSHAKE_SUCCEEDED:
        connected = true;
        failed = false;
        failures = {};
        break;
      case ZMQ_EVENT_CLOSED:  // there was nobody to ask for a key
        failures = {};
        break;
      case ZMQ_EVENT_HANDSHAKE_FAILED_AUTH:
        failures.key_refused = true;
        break;
      case ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL:
        failures.other_security = event->value == ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH;
        break;
      case ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL:
        // The value is errno. A handshake that timed out says nothing about keys.
        if (event->value != EPIPE && event->value != ECONNRESET) break;
        if (!tunnel) {
          failures.evidence.note_handshake_closed(way.key);
        } else if (tunnel->was_closed_by_node()) {
          failures.evidence.note_wrong(way.key);
        } else {
          failures = {};
        }
        break;
      default:  // disconnected, also after a failure
        break;
    }
    if (connected != was_connected) since = std::chrono::steady_clock::now();
  }
  if (failures.evidence.advance(way.address)) {  // the peer is down, whatever it said before
    failures.key_refused = failures.other_security = false;
  }
  return was_lost;
}

// The first handshake has little time, so that a frozen server does not delay the next address.
bool Dealer::is_stalled(std::chrono::milliseconds step_timeout) const {
  const auto now = std::chrono::steady_clock::now();
  if (!handshake_since) return now - since >= step_timeout;
  const auto began = tunnel ? std::max(*handshake_since, tunnel->busy_until()) : *handshake_since;
  return now - began >= step_timeout * std::min(1 + failures.slow_handshakes, handshake_steps_max);
}

Status check_peer_endpoint(const std::string& endpoint) {
  if (is_wss(endpoint)) {
    const Result<Url> url = parse_wss_endpoint(endpoint);
    return url ? Status() : url.error();
  }
  if (auto status = check_endpoint(endpoint, "tcp://10.0.0.7:7000"); !status) return status;
  if (endpoint.ends_with('*')) return invalid("a peer's endpoint requires a port", endpoint);
  // A name is resolved before ZeroMQ sees it.
  constexpr std::size_t host_at = std::char_traits<char>::length("tcp://");
  const std::string host = endpoint.substr(host_at, endpoint.rfind(':') - host_at);
  if (!named_host(endpoint).empty() || is_connectable_host(host)) return {};
  return invalid("not a valid host name or address; expected an endpoint like tcp://10.0.0.7:7000",
                 endpoint);
}

Status check_dial(const ZmqOptions& options, const std::string& peer, const std::string& endpoint) {
  if (!is_valid_name(peer)) return invalid("a peer has an invalid name", peer);
  if (auto status = check_peer_endpoint(endpoint); !status) return status;
  if (keys_of(options, peer).empty()) {
    return invalid("the public key of this peer is missing", peer);
  }
  return {};
}

Result<Dealer> dialled(zmq::context_t& context, const ZmqOptions& options, const std::string& peer,
                       const std::string& endpoint, const Way& way) {
  if (auto status = check_dial(options, peer, endpoint); !status) return std::move(status).error();
  try {
    Dealer dealer;
    dealer.endpoint = endpoint;
    dealer.way = way;
    dealer.since = std::chrono::steady_clock::now();
    zmq::socket_t& socket = dealer.socket;
    socket = zmq::socket_t(context, zmq::socket_type::dealer);
    const bool has_fixed_port = !options.listen.empty() && !options.listen.ends_with('*');
    configure(socket, options, has_fixed_port ? keepalive_dialled_s : keepalive_behind_nat_s);
    socket.set(zmq::sockopt::routing_id, options.name);
    socket.set(zmq::sockopt::immediate, true);
    socket.set(zmq::sockopt::reconnect_ivl, options.reconnect_ms_min);
    socket.set(zmq::sockopt::reconnect_ivl_max, options.reconnect_ms_max);
    if (has_keys(options)) {
      socket.set(zmq::sockopt::curve_serverkey, way.key);
      socket.set(zmq::sockopt::curve_publickey, options.keys.public_key);
      socket.set(zmq::sockopt::curve_secretkey, options.keys.secret_key);
    }
    socket.set(zmq::sockopt::ipv6, way.address.find('[') != std::string::npos);
    dealer.monitor = monitor_of(context, socket, dealer_events);
    if (zmq_connect(socket.handle(), way.address.c_str()) != 0) {
      return invalid("cannot connect to " + peer + " at this endpoint: " + zmq_strerror(errno) +
                         "; expected an endpoint like tcp://10.0.0.7:7000",
                     endpoint);
    }
    return dealer;
  } catch (const zmq::error_t& e) {
    return make_error(ErrorCode::io,
                      "cannot create a socket to connect to " + peer + ": " + zmq_strerror(e.num()),
                      endpoint);
  }
}

}  // namespace rejoin::transport
