// How a proof of enrolment reaches a restored hub that does not know the device's key
// (docs/internals/fleets.md, "Enrolment").
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "core/core.h"
#include "rejoin/api/options.h"
#include "rejoin/transport/zmq_transport.h"

namespace rejoin::node {

// No device can have this name. A restored hub takes nothing but proofs from it.
inline constexpr char proving_name[] = "enrolling:rejoin.proof";

// The key pair of that name. It is no secret: everything that knows the hub's public key has it.
transport::CurveKeys proving_keys(const std::string& hub_public_key);

// CoreOptions::authenticate. Empty unless the node is a hub whose key file can be read.
std::function<std::string(std::string_view)> proof_authenticator(const NodeOptions& options);

// On a device: sends its proof, with exponential backoff, while a hub rejects its key.
class ProofSender {
 public:
  explicit ProofSender(const NodeOptions& options) : options_(options) {}

  // Call it at least once a second. `keys` are those of the device's transport.
  void advance(const transport::KeyTroubles& troubles, const transport::ZmqOptions& keys,
               std::chrono::microseconds now);
  void set_grant(const Grant* grant);
  void note_dial(const std::string& peer, const std::string& endpoint);

 private:
  void connect(const transport::ZmqOptions& keys);

  const NodeOptions& options_;
  std::string proof_;
  std::string hub_;
  std::map<std::string, std::string> dialled_ = options_.peers;  // the latest endpoint of each peer
  std::unique_ptr<transport::ZmqTransport> link_;                // during an attempt
  std::chrono::microseconds attempt_at_{0};                      // of the last one
  std::chrono::microseconds pause_{0};                           // from then until the next one
  std::chrono::microseconds send_at_{0};
  std::chrono::microseconds attempt_ends_at_{0};
};

}  // namespace rejoin::node
