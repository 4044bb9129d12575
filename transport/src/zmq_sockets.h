// The sockets of a ZmqTransport, set up as its options want them.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>
#include <zmq.hpp>

#include "key_evidence.h"
#include "listener.h"
#include "rejoin/crdt/result.h"
#include "rejoin/transport/endpoint.h"
#include "rejoin/transport/zmq_transport.h"
#include "wire/routes.h"
#include "wss/tunnel.h"

namespace rejoin::transport {

// `invalid_argument` unless the keys in `options` are those of nobody, or a pair with valid keys of
// peers.
Status check_keys(const ZmqOptions& options);
// The name under which the peer's keys stand: its own, or `any_node`.
std::string key_holder(const ZmqOptions& options, const std::string& peer);
inline bool has_keys(const ZmqOptions& options) { return !options.keys.secret_key.empty(); }
// The public keys that a peer may have; one that is empty where there are no keys.
std::vector<std::string> keys_of(const ZmqOptions& options, const std::string& peer);

// What a monitored socket tells: the number of an event and its value.
struct SocketEvent {
  std::uint16_t number = 0;
  std::int32_t value = 0;
};
// The next event, if there is one. Does not wait.
std::optional<SocketEvent> next_event(zmq::socket_t& monitor);

// A ROUTER, and what tells of handshakes that failed at it and connections that ended.
struct Router {
  Router() = default;
  Router(Router&&) = default;
  Router& operator=(Router&& other) noexcept;
  ~Router();

  zmq::socket_t socket;
  zmq::socket_t monitor;
};
// The ROUTER of those who dial in at `listener`. Throws zmq::error_t.
Router listening_router(zmq::context_t& context, const ZmqOptions& options,
                        const Listener& listener);

// Where a peer may be reached, and as whom.
struct Way {
  std::string address;  // its endpoint without a host's name; empty: not known
  std::string key;      // that it is expected to have; empty: none

  friend bool operator==(const Way&, const Way&) = default;
};

// A connection that we dial.
//
// ZeroMQ connects again by itself when a connection breaks, but never again after the other side
// once refused our key or answered in another protocol, as it may for a while where machines are
// set up anew. So the owner dials afresh what has not been connected for long.
struct Dealer {
  // What is known of tries that failed since there was a connection.
  struct Failures {
    bool key_refused = false;     // it does not know our key
    bool other_security = false;  // one of us uses keys, and the other does not
    int slow_handshakes = 0;      // that were abandoned
    KeyEvidence evidence;         // that it does not have the key that we expect
  };

  Dealer() = default;
  Dealer(Dealer&& other) noexcept { *this = std::move(other); }
  Dealer& operator=(Dealer&& other) noexcept;  // takes its place, gives it ours
  ~Dealer();

  std::string endpoint;  // as it was given
  Way way;               // of the present try; without an address there is none
  // Of a wss:// endpoint. It is the only way, and outlasts redials.
  std::unique_ptr<Tunnel> tunnel;
  zmq::socket_t socket;
  zmq::socket_t monitor;  // tells of connections made and lost; must outlive the telling
  bool connected = false;
  bool failed = false;                             // the present way led nowhere
  std::chrono::steady_clock::time_point since;     // connected, lost or dialled
  std::chrono::steady_clock::time_point heard_at;  // the peer, by whichever connection
  std::uint64_t process = any_process;             // at the far end, once it has sent a message
  std::optional<std::chrono::steady_clock::time_point> handshake_since;  // TCP has connected
  Failures failures;

  // Takes in what the monitor has to tell. Does not wait. True: a connection has ended.
  bool read_monitor();
  // Whether the present try, which has not connected, has taken too long.
  bool is_stalled(std::chrono::milliseconds step_timeout) const;
};

// Errors as ZmqTransport::dial has them.
Status check_dial(const ZmqOptions& options, const std::string& peer, const std::string& endpoint);
Result<Dealer> dialled(zmq::context_t& context, const ZmqOptions& options, const std::string& peer,
                       const std::string& endpoint, const Way& way);

}  // namespace rejoin::transport
