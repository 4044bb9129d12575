// Whose keys are known, changing them while the node runs, and what is wrong with them.
#include <algorithm>
#include <utility>

#include "rejoin/crdt/assert.h"
#include "zmq_impl.h"

namespace rejoin::transport {
namespace {

// For so long it is told that somebody was refused.
constexpr auto refusals_told_for = std::chrono::minutes(1);
constexpr std::size_t refusals_max = 64;

}  // namespace

CurveKeys CurveKeys::generate() {
  char public_key[41];
  char secret_key[41];
  const int outcome = zmq_curve_keypair(public_key, secret_key);
  REJOIN_ASSERT(outcome == 0);  // fails only where ZeroMQ was built without CURVE
  return CurveKeys{.public_key = public_key, .secret_key = secret_key};
}

CurveKeys CurveKeys::from_secret(const std::array<std::uint8_t, 32>& secret) {
  char public_key[41];
  char secret_key[41];
  const bool is_derived = zmq_z85_encode(secret_key, secret.data(), secret.size()) != nullptr &&
                          zmq_curve_public(public_key, secret_key) == 0;
  REJOIN_ASSERT(is_derived);
  return CurveKeys{.public_key = public_key, .secret_key = secret_key};
}

Authenticator::Names names_by_key(const ZmqOptions& options) {
  Authenticator::Names names;
  for (const auto& [name, first_key] : options.peer_public_keys) {
    for (const std::string& key : keys_of(options, name)) names.emplace(key, name);
  }
  return names;
}

Status ZmqTransport::Impl::set_keys(const ZmqOptions& wanted) {
  ZmqOptions changed = options;
  changed.keys = wanted.keys;
  changed.peer_public_keys = wanted.peer_public_keys;
  changed.further_public_keys = wanted.further_public_keys;
  if (auto valid = check_keys(changed); !valid) return valid;
  if (has_keys(changed) != has_keys(options)) {
    return make_error(ErrorCode::invalid_argument, "enabling or disabling keys requires a restart",
                      options.name);
  }
  if (!authenticator) return {};
  const Authenticator::Names now = names_by_key(changed);
  const bool is_same_node = changed.keys.secret_key == options.keys.secret_key;
  if (listener && !is_same_node) {
    // Ends all connections of those who dialled in: who may will come again.
    router = listening_router(context, changed, *listener);
    for (const auto& [socket, peer] : std::exchange(dialled_in, {})) note_disconnected(peer.name);
    routes = {};
  }
  options = std::move(changed);
  authenticator->set_names(now);
  std::erase_if(dialled_in, [&](const auto& entry) {
    const auto& [connection, peer] = entry;
    const auto holder = now.find(peer.key);
    if (holder != now.end() && holder->second == key_holder(options, peer.name)) return false;
    close_incoming(peer.routing_id, static_cast<int>(connection), peer.inode);
    note_disconnected(peer.name);
    routes.close(connection);
    return true;
  });
  for (auto peer = peers.begin(); peer != peers.end();) {
    const std::vector<std::string> keys = keys_of(options, peer->first);
    const bool is_right = std::ranges::find(keys, peer->second.way.key) != keys.end();
    if (keys.empty()) {
      note_disconnected(peer->first);
      peer = peers.erase(peer);
      continue;
    }
    if (peer->second.socket.handle() && !(is_same_node && is_right)) {
      peer->second.failures = {};
      redial(peer->first, peer->second, {peer->second.way.address, keys.front()});
    }
    ++peer;
  }
  rebuild_poll_items();
  return {};
}

KeyTroubles ZmqTransport::Impl::key_troubles() const {
  KeyTroubles troubles;
  for (const auto& [name, peer] : peers) {
    if (peer.connected) continue;
    if (std::string trouble = key_trouble(name, peer); !trouble.empty()) {
      troubles.peers.emplace(name, std::move(trouble));
    }
  }
  troubles.refused = refused;
  if (authenticator) {
    troubles.check = authenticator->failure();
    for (const auto& [key, refusal] : authenticator->refused_keys()) {
      troubles.refused.emplace("a node at " + refusal.address + " has the public key " + key +
                                   ", which is not listed in [keys]",
                               KeyTroubles::Refusal{refusal.last, false});
    }
  }
  const auto long_ago = std::chrono::steady_clock::now() - refusals_told_for;
  std::erase_if(troubles.refused, [&](const auto& one) { return one.second.last < long_ago; });
  return troubles;
}

std::string ZmqTransport::Impl::key_trouble(const std::string& name, const Dealer& peer) const {
  const Dealer::Failures& failures = peer.failures;
  if (failures.key_refused) {
    return "it rejects this node's public key, " + options.keys.public_key;
  }
  if (failures.other_security) {
    return has_keys(options) ? "it does not use keys, but this node does"
                             : "it uses keys, but this node does not";
  }
  // Of several keys all but one are wrong.
  const std::vector<std::string> keys = keys_of(options, name);
  const auto is_wrong = [&](const std::string& key) { return failures.evidence.is_wrong(key); };
  if (!has_keys(options) || !std::ranges::all_of(keys, is_wrong)) return "";
  std::string expected;
  for (const std::string& key : keys) expected += (expected.empty() ? "" : " or ") + key;
  return "it does not have the public key configured for it on this node, " + expected;
}

void ZmqTransport::Impl::read_router_monitor() {
  while (const auto event = next_event(router.monitor)) {
    if (event->number == ZMQ_EVENT_DISCONNECTED) {
      const auto found = dialled_in.find(static_cast<Routes::Connection>(event->value));
      if (found != dialled_in.end()) note_disconnected(found->second.name);
    } else if (event->value == ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH) {
      note_refused(has_keys(options)
                       ? "a node without keys tried to connect, but this node uses keys"
                       : "a node with keys tried to connect, but this node does not use keys");
    } else if (event->value == ZMQ_PROTOCOL_ERROR_ZMTP_CRYPTOGRAPHIC && has_keys(options)) {
      note_refused("a connecting node expects a different public key than this node's, " +
                       options.keys.public_key,
                   true);
    }
  }
}

void ZmqTransport::Impl::note_refused(std::string why, bool may_pass) {
  const auto time = std::chrono::steady_clock::now();
  std::erase_if(refused,
                [&](const auto& one) { return one.second.last + refusals_told_for < time; });
  if (refused.size() < refusals_max)
    refused.insert_or_assign(std::move(why), KeyTroubles::Refusal{time, may_pass});
}

}  // namespace rejoin::transport
