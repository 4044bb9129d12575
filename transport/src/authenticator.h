// Decides which keys may connect (ZAP, ZeroMQ RFC 27).
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <zmq.hpp>

namespace rejoin::transport {

// Answers, on a thread of its own, for every server socket of one ZeroMQ context that asks in
// `domain`. Such sockets let nobody in where nobody answers, so what breaks here is mended without
// haste. Ends when the context is shut down, which must come before its destruction.
class Authenticator {
 public:
  static constexpr const char* domain = "rejoin";
  using Names = std::map<std::string, std::string>;  // of nodes, by public key in Z85

  Authenticator(zmq::context_t& context, Names names);
  ~Authenticator();
  Authenticator(const Authenticator&) = delete;
  Authenticator& operator=(const Authenticator&) = delete;

  // All from any thread.
  void set_names(Names names);
  std::string holder_of(const std::string& key) const;  // empty if it is not accepted
  std::uint64_t refused() const { return refused_.load(std::memory_order_relaxed); }
  // Why no key can be checked at the moment, and so nobody is let in; empty: they are checked.
  std::string failure() const;
  // Keys that were refused lately, in Z85, and where from.
  struct Refused {
    std::string address;
    std::chrono::steady_clock::time_point last;
  };
  std::map<std::string, Refused> refused_keys() const;

 private:
  bool begin();  // false: the context was shut down
  void fail(const std::string& reason);
  void run();
  void serve();
  bool accepts(const std::string& key, const std::string& address);
  void answer(const zmq::message_t& pipe_id, const zmq::message_t& request_id,
              const std::string& key);
  void close_pipe(const zmq::message_t& pipe_id);

  zmq::context_t& context_;
  zmq::socket_t requests_;
  std::atomic<std::uint64_t> refused_{0};
  mutable std::mutex mutex_;
  Names names_;
  std::string failure_;
  std::map<std::string, Refused> refused_keys_;
  std::thread thread_;
};

}  // namespace rejoin::transport
