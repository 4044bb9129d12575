// The ZeroMQ transport.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "rejoin/crdt/result.h"
#include "rejoin/transport/transport.h"
#include "rejoin/transport/wss_options.h"

namespace rejoin::transport {

// A node's key pair, each key in the 40 characters of Z85 (ZeroMQ RFC 32).
struct CurveKeys {
  std::string public_key;
  std::string secret_key;  // who has it is this node

  // Fresh keys from the system's randomness.
  static CurveKeys generate();
  // The pair whose secret key is these 32 random bytes.
  static CurveKeys from_secret(const std::array<std::uint8_t, 32>& secret);
  static bool is_key(const std::string& text);
};

// Stands among public keys for all nodes that have none of their own.
inline constexpr char any_node[] = "*";

// The addresses of a host, in the order in which they are to be tried. Called on a thread of its
// own, possibly after the transport's end, and may take any time.
using LookUp = std::function<Result<std::vector<std::string>>(const std::string& host)>;

struct ZmqOptions {
  std::string name;  // this node's name, which it presents on every connection
  // "tcp://127.0.0.1:7000", "tcp://[::1]:7000", "tcp://eth0:7000", or host "*" for all interfaces;
  // port "*" picks a free one; empty: dial out only
  std::string listen;
  std::map<std::string, std::string> peers;  // name -> endpoint to dial
  int high_water_mark = 1000;                // messages queued a connection, each direction
  int reconnect_ms_min = 50;
  int reconnect_ms_max = 2000;
  // A peer that could not be reached for this long is dialled afresh, on a new socket: ZeroMQ
  // itself gives up on who once refused our key or answered in another protocol. Each step of
  // making a connection has this long. A handshake that needs longer gets up to three times as much
  // in later attempts.
  int redial_after_ms = 10'000;
  // A connection on which nothing arrives for three of these is given up, and dialled again. 0: no
  // heartbeats, for links that may be idle. A connection then ends when TCP cannot deliver what was
  // sent, or by give_up_if_silent().
  int heartbeat_ms = 2000;
  bool ipv6 = true;  // addresses of IPv6 are looked up as well
  LookUp look_up;    // of hosts that endpoints of peers name; none: the system's

  // Encryption and mutual authentication (CURVE, ZeroMQ RFC 26). On when `keys` is set: every
  // connection is then encrypted, and we talk to those in `peer_public_keys` only, each under its
  // own name. Every peer that is dialled must be among them, unless `any_node` is.
  CurveKeys keys;
  std::map<std::string, std::string> peer_public_keys;  // name -> public key
  // Other keys that these may have as well, while they are changed.
  std::map<std::string, std::vector<std::string>> further_public_keys = {};

  // Called inside receive() when an outgoing connection has been established. Messages sent before
  // then may have been dropped. Of the transport's functions, it may only call wake().
  std::function<void(const std::string& peer)> on_connected = {};

  WssOptions wss = {};  // for peers with a wss:// endpoint
};

// What keeps nodes apart because of their keys.
struct KeyTroubles {
  struct Refusal {
    std::chrono::steady_clock::time_point last;
    // It may know another key as well, which it tries next.
    bool may_pass = false;
  };
  // Why no key can be checked at the moment, and so nobody who dials in is let in; empty: they are.
  std::string check;
  // Of peers that are dialled and not connected.
  std::map<std::string, std::string> peers;
  std::map<std::string, Refusal> refused;  // why somebody who dialled in was refused lately
};

// One bound ROUTER, one dialled DEALER a peer. A peer that is dialled is sent to through the
// DEALER; one that only dials in, or cannot be reached at the moment but dialled us, is answered
// through the ROUTER. Queues exist only while connected (ZMQ_IMMEDIATE) and are bounded by the
// high-water mark: a peer costs at most that many messages on each of the two ways.
//
// Messages that come by the DEALER are from the peer that was dialled; those that come by the
// ROUTER from the name by which their sender introduced itself. Without keys that name is a claim:
// listen on trusted networks only. With keys it is the name that goes with the sender's key.
//
// An endpoint may name its host. The name is looked up until it has an address, and again whenever
// the peer is lost: it may have moved. Of several addresses, of IPv4 and IPv6, and several keys
// that the peer may have, one after the other is tried.
//
// Threads: all calls but wake() and counters() from one thread at a time; an I/O thread of ZeroMQ's
// own, and with keys one that checks them, run beside it until destruction. A look-up has a thread
// to itself, which nobody waits for. Each wss:// peer has one too.
class ZmqTransport : public Transport {
 public:
  // `address_in_use` names the endpoint; `invalid_argument` an endpoint, name or key that can never
  // work; `io` what the system refused.
  static Result<std::unique_ptr<ZmqTransport>> open(ZmqOptions options);
  ~ZmqTransport() override;  // drops what is queued; does not wait for peers

  std::string listen_endpoint() const;  // with the port that was picked; empty when dialling only
  // Dials a peer, or dials it at another endpoint; nothing when it is dialled there. Returns at
  // once: connecting goes on in the background for as long as it takes. `invalid_argument` as in
  // open().
  Status dial(const std::string& peer, const std::string& endpoint);
  // Dialled peers whose host name does not resolve, or whose wss:// endpoint fails at some hop, with
  // the reason. The transport keeps trying. Call it on the thread that receives.
  std::map<std::string, std::string> not_found() const;
  // Takes up the keys in `options`, and nothing else of it. Connections with keys that do not count
  // any more end; others go on, unless this node's own key is another one. `invalid_argument` as in
  // open(), and where keys would come into use, or out of it: that takes a transport anew.
  Status set_keys(const ZmqOptions& options);
  KeyTroubles key_troubles() const;  // by the thread that receives
  // Ends the connection that was dialled, with what is queued for it; nothing when there is none.
  void hang_up(const std::string& peer);
  // The peer should have answered. Its connection is dialled afresh if nothing has come from it for
  // `redial_after_ms`: a proxy may take bytes that go nowhere.
  void give_up_if_silent(const std::string& peer);
  // Asks this of each wss:// peer, to choose the default interval of its pings.
  void update_metered(const std::function<bool(const std::string& peer)>& is_metered);
  // Whether a connection with the peer is open, whichever side dialled it.
  bool is_connected(const std::string& peer) const;
  // Peers with whom a connection has ended since the last call, whoever had dialled.
  std::set<std::string> take_disconnected();

  bool send(const std::string& peer, const std::string& bytes) override;
  // As send(), but to one of the processes that use the name (routes.h).
  bool send_to_process(const std::string& peer, std::uint64_t process, const std::string& bytes);
  // A timeout is rounded up to whole milliseconds. One that is not positive only looks.
  std::optional<Incoming> receive(std::chrono::microseconds timeout) override;
  // The same for all messages that are here, up to about `bytes_max`; it also ends a wake-up. `lock`
  // guards this object, and is released while the call sleeps. Other threads may then send.
  std::vector<Incoming> receive_some(std::chrono::microseconds timeout, std::size_t bytes_max,
                                     std::unique_lock<std::mutex>& lock);
  void wake() override;
  TrafficCounters counters() const override;

 private:
  struct Impl;
  explicit ZmqTransport(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace rejoin::transport
