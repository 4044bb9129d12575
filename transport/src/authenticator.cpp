#include "authenticator.h"

#include <algorithm>
#include <cerrno>
#include <utility>
#include <vector>

#include "rejoin/transport/blocked_signals.h"

namespace rejoin::transport {
namespace {

constexpr char zap_endpoint[] = "inproc://zeromq.zap.01";

// Frames of a request: pipe id, delimiter, version, request id, domain, address, routing id,
// mechanism, credentials.
constexpr std::size_t request_frames = 9;
constexpr std::size_t pipe_id_at = 0;
constexpr std::size_t request_id_at = 3;
constexpr std::size_t domain_at = 4;
constexpr std::size_t address_at = 5;
constexpr std::size_t mechanism_at = 7;
constexpr std::size_t credentials_at = 8;
constexpr std::size_t key_bytes = 32;

constexpr std::size_t refused_keys_max = 64;
constexpr std::chrono::milliseconds pause_after_failure{100};

std::string z85(const zmq::message_t& key) {
  char text[41];
  return zmq_z85_encode(text, key.data<std::uint8_t>(), key_bytes) ? text : "";
}

// A call of ZeroMQ's that a signal may interrupt; debuggers do it even where signals are blocked.
template <class Call>
void must_succeed(const Call& call) {
  while (call() < 0) {
    if (errno != EINTR) throw zmq::error_t();
  }
}

}  // namespace

Authenticator::Authenticator(zmq::context_t& context, Names names)
    : context_(context), names_(std::move(names)) {
  begin();  // before the first server socket asks
  thread_ = background_thread([this] { run(); });
}

Authenticator::~Authenticator() { thread_.join(); }

void Authenticator::set_names(Names names) {
  const std::lock_guard guard(mutex_);
  names_ = std::move(names);
  std::erase_if(refused_keys_, [&](const auto& refused) { return names_.contains(refused.first); });
}

std::string Authenticator::holder_of(const std::string& key) const {
  const std::lock_guard guard(mutex_);
  const auto found = names_.find(key);
  return found == names_.end() ? "" : found->second;
}

std::string Authenticator::failure() const {
  const std::lock_guard guard(mutex_);
  return failure_;
}

std::map<std::string, Authenticator::Refused> Authenticator::refused_keys() const {
  const std::lock_guard guard(mutex_);
  return refused_keys_;
}

bool Authenticator::begin() {
  try {
    requests_ = zmq::socket_t(context_, zmq::socket_type::router);
    requests_.set(zmq::sockopt::linger, 0);
    requests_.set(zmq::sockopt::router_handover, true);
    requests_.bind(zap_endpoint);
    fail("");
  } catch (const zmq::error_t& e) {
    requests_.close();
    if (e.num() == ETERM) return false;
    fail(e.what());
  }
  return true;
}

void Authenticator::run() {
  for (;;) {
    try {
      if (requests_.handle()) serve();
    } catch (const zmq::error_t& e) {
      if (e.num() == ETERM) break;
      fail(e.what());
    } catch (const std::exception& e) {  // out of memory
      fail(e.what());
    }
    requests_.close();
    std::this_thread::sleep_for(pause_after_failure);
    if (!begin()) break;
  }
  requests_.close();
}

void Authenticator::fail(const std::string& reason) {
  const std::lock_guard guard(mutex_);
  failure_ = reason;
}

void Authenticator::serve() {
  for (;;) {
    std::vector<zmq::message_t> frames;
    do {
      frames.emplace_back();
      must_succeed([&] { return zmq_msg_recv(frames.back().handle(), requests_.handle(), 0); });
    } while (frames.back().more());
    if (frames.size() <= request_id_at) frames.resize(request_id_at + 1);  // it is refused

    std::string key;
    const bool asks_for_key = frames.size() == request_frames &&
                              frames[domain_at].to_string_view() == domain &&
                              frames[mechanism_at].to_string_view() == "CURVE" &&
                              frames[credentials_at].size() == key_bytes;
    if (asks_for_key) key = z85(frames[credentials_at]);
    if (!asks_for_key || !accepts(key, frames[address_at].to_string())) key.clear();
    if (key.empty()) refused_.fetch_add(1, std::memory_order_relaxed);
    answer(frames[pipe_id_at], frames[request_id_at], key);
    if (!key.empty()) close_pipe(frames[pipe_id_at]);
  }
}

// Records a key that nobody has.
bool Authenticator::accepts(const std::string& key, const std::string& address) {
  const std::lock_guard guard(mutex_);
  if (names_.contains(key)) return true;
  if (refused_keys_.size() >= refused_keys_max && !refused_keys_.contains(key)) {
    refused_keys_.erase(std::ranges::min_element(
        refused_keys_, {}, [](const auto& refused) { return refused.second.last; }));
  }
  // IPv4 comes like this where one socket serves both.
  constexpr std::string_view mapped = "::ffff:";
  refused_keys_[key] = {address.substr(address.starts_with(mapped) ? mapped.size() : 0),
                        std::chrono::steady_clock::now()};
  return false;
}

// The key becomes the "User-Id" of every message on the connection. An empty one refuses.
void Authenticator::answer(const zmq::message_t& pipe_id, const zmq::message_t& request_id,
                           const std::string& key) {
  const auto frame = [&](std::string_view contents, int flags) {
    must_succeed(
        [&] { return zmq_send(requests_.handle(), contents.data(), contents.size(), flags); });
  };
  frame(pipe_id.to_string_view(), ZMQ_SNDMORE);
  frame("", ZMQ_SNDMORE);
  frame("1.0", ZMQ_SNDMORE);
  frame(request_id.to_string_view(), ZMQ_SNDMORE);
  frame(key.empty() ? "400" : "200", ZMQ_SNDMORE);
  frame(key.empty() ? "unknown key" : "OK", ZMQ_SNDMORE);
  frame(key, ZMQ_SNDMORE);
  frame("", 0);
}

// libzmq keeps a connection's pipe to this socket, with 33 kB of queues, for as long as the
// connection lasts. A ROUTER closes a pipe when another peer takes over its id. The I/O thread
// handles commands in order, so it reads the answer first.
void Authenticator::close_pipe(const zmq::message_t& pipe_id) {
  try {
    zmq::socket_t successor(context_, zmq::socket_type::dealer);
    successor.set(zmq::sockopt::linger, 0);
    successor.set(zmq::sockopt::routing_id, pipe_id.to_string_view());
    successor.connect(zap_endpoint);
  } catch (const zmq::error_t& e) {
    if (e.num() == ETERM) throw;  // any other failure only leaves the pipe open
  }
}

}  // namespace rejoin::transport
