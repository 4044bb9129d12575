// What a ZmqTransport is made of: a socket that others dial, one for each peer that this node
// dials, and who may come.
#pragma once

#include <poll.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>
#include <zmq.hpp>

#include "authenticator.h"
#include "host_names.h"
#include "listener.h"
#include "platform/event_fd.h"
#include "rejoin/transport/zmq_transport.h"
#include "zmq_sockets.h"

namespace rejoin::transport {

Authenticator::Names names_by_key(const ZmqOptions& options);

struct ZmqTransport::Impl {
  // What one poll item stands for.
  enum class Source { wake_up, router, router_monitor, dealer, monitor };
  struct Watched {
    Source source;
    std::map<std::string, Dealer>::value_type* peer;  // null for the first three
    void* socket;
    // A socket's descriptor tells of new input only if the last call on the socket has found none.
    bool may_have_input = true;
  };

  explicit Impl(ZmqOptions given)
      : options(std::move(given)), host_names(options.look_up, options.ipv6, wakeup) {}

  ~Impl() {
    peers.clear();
    router = {};
    context.shutdown();  // ends the authenticator
  }

  Status start();
  Status dial(const std::string& peer, const std::string& endpoint);
  void hang_up(const std::string& peer);

  bool send(const std::string& peer, std::uint64_t process, const std::string& bytes);
  bool send_back(Routes::Connection connection, const std::string& bytes);
  void close_incoming(std::string_view routing_id, int descriptor, std::uint64_t inode);
  // Returns the name of the sender of a message from the ROUTER, or nothing if it is refused.
  std::optional<std::string> admit(const zmq::message_t& routing_id, zmq::message_t& message);

  // Both release `lock`, if there is one, while they sleep.
  void wait_for_input(std::chrono::microseconds timeout, std::unique_lock<std::mutex>* lock);
  void poll(std::chrono::steady_clock::duration timeout, std::unique_lock<std::mutex>* lock);
  // Any call on a socket can consume the signal of its descriptor, so this must follow.
  void check_for_input(void* socket);
  Status set_keys(const ZmqOptions& wanted);
  KeyTroubles key_troubles() const;
  std::string key_trouble(const std::string& name, const Dealer& peer) const;
  void read_router_monitor();
  void read_dealer_monitor(const std::string& peer, Dealer& dealer);
  void note_disconnected(const std::string& peer);
  void note_refused(std::string why, bool may_pass = false);

  void redial_the_lost();
  void redial(const std::string& name, Dealer& peer, const Way& way);
  // All ways to a peer, in the order in which they are tried.
  std::vector<Way> ways_to(const std::string& name, const Dealer& peer) const;
  // How to dial one that is lost from now on; nothing: as it is.
  std::optional<Way> next_way(const std::string& name, const Dealer& peer) const;
  bool take_turn(std::size_t item);  // returns whether there may be more
  // Takes one message from the socket of a poll item, to keep or refuse it, and returns its size;
  // nothing when there is none.
  std::optional<std::size_t> take_one(std::size_t item);
  void rebuild_poll_items();

  ZmqOptions options;
  const std::shared_ptr<EventFd> wakeup = std::make_shared<EventFd>();
  HostNames host_names;
  zmq::context_t context;
  std::unique_ptr<Authenticator> authenticator;
  std::unique_ptr<Listener> listener;                   // null when only dialling out
  Router router;                                        // the same: a null handle
  std::map<std::string, KeyTroubles::Refusal> refused;  // by the router itself
  std::map<std::string, Dealer> peers;
  // Incoming connections, by file descriptor. An entry stays until a send to it fails or its
  // descriptor is reused, because a report that it has closed can arrive after the reuse.
  struct Accepted {
    std::string routing_id;
    std::string name;
    std::string key;  // empty without keys
    std::uint64_t inode = 0;  // of its socket
  };
  std::map<Routes::Connection, Accepted> dialled_in;
  Routes routes;
  std::set<std::string> disconnected;

  std::atomic<bool> woken{false};

  std::vector<pollfd> poll_items;  // the wake-up first
  std::vector<Watched> watched;            // what each of them stands for
  std::size_t first_turn = 0;              // rotates, so that no socket is always last
  std::deque<Incoming> ready;

  std::atomic<std::uint64_t> messages_sent{0};
  std::atomic<std::uint64_t> messages_received{0};
  std::atomic<std::uint64_t> bytes_sent{0};
  std::atomic<std::uint64_t> bytes_received{0};
  std::atomic<std::uint64_t> messages_dropped{0};
  std::atomic<std::uint64_t> messages_refused{0};
};

}  // namespace rejoin::transport
