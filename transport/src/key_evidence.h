// Distinguishes a peer that has another key from a proxy whose peer is down.
//
// A CURVE server that cannot decrypt our first message closes the connection without an answer. So
// does a TCP load balancer without a backend, and ZeroMQ reports the same event and errno for both.
// Only the server sends the ZMTP signature first, but ZeroMQ does not report that. A probe on a
// separate connection therefore reads the signature. It sends no key, so the peer logs nothing.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "platform/unix_socket.h"

namespace rejoin::transport {

// A connection that exchanges ZMTP signatures (ZeroMQ RFC 23), and nothing else. Never blocks.
class SignatureProbe {
 public:
  // `endpoint` contains an address, not a host name.
  explicit SignatureProbe(const std::string& endpoint);
  // Whether the signature arrived; nothing while it still may.
  std::optional<bool> advance();

 private:
  Descriptor socket_;
  std::chrono::steady_clock::time_point deadline_;
  bool has_sent_ = false;
  std::string received_;
};

// A key counts as wrong if a handshake with it was closed between two probes that found a server.
// With one probe only, a peer that has just stopped or started would be blamed for its key.
class KeyEvidence {
 public:
  enum class Server : std::uint8_t { unknown, present, absent };

  void note_handshake_started() { handshake_counts_ = server_ == Server::present; }
  void note_handshake_closed(const std::string& key);
  void note_wrong(const std::string& key) { wrong_.insert(key); }  // known without a probe
  // Probes `endpoint` once a handshake has been closed. Returns true if a probe found no server.
  bool advance(const std::string& endpoint);

  bool has_closed_handshakes() const { return has_closed_handshakes_; }
  Server server() const { return server_; }  // according to the last probe
  bool is_wrong(const std::string& key) const { return wrong_.contains(key); }

 private:
  bool has_closed_handshakes_ = false;
  bool handshake_counts_ = false;
  Server server_ = Server::unknown;
  std::optional<SignatureProbe> probe_;
  std::chrono::steady_clock::time_point next_probe_at_;
  // A key moves from each of these sets to the next.
  std::set<std::string> suspected_;
  std::set<std::string> awaiting_probe_;
  std::set<std::string> wrong_;
};

}  // namespace rejoin::transport
