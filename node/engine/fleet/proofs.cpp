#include "engine/fleet/proofs.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <utility>

#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/chain.h"
#include "rejoin/node/key_file.h"

namespace rejoin::node {
namespace {

using std::chrono::microseconds;

constexpr std::chrono::seconds proof_connect_timeout{45};
constexpr std::chrono::seconds attempt_time{5};  // once it is connected
constexpr std::chrono::milliseconds proof_resent_after{500};
constexpr std::chrono::minutes attempt_pause_max{10};

}  // namespace

transport::CurveKeys proving_keys(const std::string& hub_public_key) {
  return transport::CurveKeys::from_secret(sha256(proving_name + hub_public_key).bytes);
}

std::function<std::string(std::string_view)> proof_authenticator(const NodeOptions& options) {
  if (options.devices.empty()) return {};
  const Result<transport::CurveKeys> keys = read_key_file(options.key_file);
  if (!keys) return {};
  return [key = sha256("rejoin proof of enrolment " + keys->secret_key)](std::string_view text) {
    Digest code;
    const bool is_computed =
        HMAC(EVP_sha256(), key.bytes.data(), static_cast<int>(key.bytes.size()),
             reinterpret_cast<const unsigned char*>(text.data()), text.size(), code.bytes.data(),
             nullptr) != nullptr;
    REJOIN_ASSERT(is_computed);
    return std::string(code.view());
  };
}

void ProofSender::set_grant(const Grant* grant) {
  proof_ = grant != nullptr ? grant->proof : "";
  hub_ = grant != nullptr ? grant->proof_for : "";
}

void ProofSender::note_dial(const std::string& peer, const std::string& endpoint) {
  if (!proof_.empty()) dialled_[peer] = endpoint;
}

void ProofSender::connect(const transport::ZmqOptions& keys) {
  const auto endpoint = dialled_.find(hub_);
  const auto hub_key = keys.peer_public_keys.find(hub_);
  if (endpoint == dialled_.end() || hub_key == keys.peer_public_keys.end()) return;
  transport::ZmqOptions link;
  link.name = proving_name;
  link.peers = {*endpoint};
  link.wss = static_cast<const transport::WssOptions&>(options_.wss);
  link.keys = proving_keys(hub_key->second);
  link.peer_public_keys = {*hub_key};
  if (auto opened = transport::ZmqTransport::open(std::move(link))) link_ = *std::move(opened);
}

// The hub does not answer. If it accepts the proof, it stops rejecting the device's own key.
void ProofSender::advance(const transport::KeyTroubles& troubles, const transport::ZmqOptions& keys,
                          microseconds now) {
  if (now >= attempt_ends_at_) link_.reset();
  const auto trouble = troubles.peers.find(hub_);
  const bool is_rejected = trouble != troubles.peers.end() &&
                           trouble->second.find(keys.keys.public_key) != std::string::npos;
  if (is_rejected && !link_ && now - attempt_at_ >= pause_) {
    const bool is_repeated = now - attempt_at_ < 2 * attempt_pause_max;
    pause_ = std::clamp<microseconds>(is_repeated ? 2 * pause_ : microseconds{0}, attempt_time,
                                      attempt_pause_max);
    attempt_at_ = now;
    attempt_ends_at_ = now + proof_connect_timeout;
    connect(keys);
  }
  if (!link_ || now < send_at_) return;
  send_at_ = now + proof_resent_after;
  while (link_->receive(microseconds{0})) continue;  // also completes the connection
  if (link_->send(hub_, proof_)) attempt_ends_at_ = std::min(attempt_ends_at_, now + attempt_time);
}

}  // namespace rejoin::node
