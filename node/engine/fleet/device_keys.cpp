#include "engine/fleet/device_keys.h"

#include <algorithm>
#include <set>

#include "engine/fleet/enrolment.h"
#include "engine/fleet/proofs.h"
#include "rejoin/node/key_file.h"

namespace rejoin::node {
namespace {

constexpr std::size_t contact_key_bytes = 40;
// For so long, the holder of an expired token is told so by the hub.
constexpr std::uint64_t expired_token_known_millis = std::uint64_t{24} * 3600 * 1000;

}  // namespace

std::string site_contact(const NodeOptions& options) {
  if (!options.overlay || options.overlay->advertise.empty()) return "";
  const Result<transport::CurveKeys> keys = read_key_file(options.key_file);
  std::string contact = keys ? keys->public_key + options.overlay->advertise : "";
  const bool is_plain = std::ranges::all_of(contact, [](char c) { return c >= ' ' && c <= '~'; });
  return is_plain && contact.size() <= transport::endpoint_bytes_max ? contact : "";
}

std::string endpoint_of_contact(const std::string& contact) {
  return contact.substr(std::min(contact.size(), contact_key_bytes));
}

PublicKeys public_keys_of(const NodeOptions& options) {
  const Result<transport::CurveKeys> own = read_key_file(options.key_file);
  if (!own || !options.overlay) return {};
  PublicKeys keys = options.further_keys;
  for (const auto& [name, key] : options.keys) keys[name].insert(keys[name].begin(), key);
  keys.try_emplace(options.name, std::vector{own->public_key});
  return keys;
}

transport::ZmqOptions with_device_keys(transport::ZmqOptions configured, const Core& core,
                                       Now now) {
  if (configured.keys.secret_key.empty()) return configured;
  const auto is_device = [&](const std::string& name) {
    return permissions_of(core.options().devices, name).has_value();
  };
  const auto remove_keys = [&](const std::string& name) {
    configured.peer_public_keys.erase(name);
    configured.further_public_keys.erase(name);
  };
  for (const auto& [name, record] : core.device_records()) {
    if (!is_device(name) || (!record.is_revoked && record.key.empty())) continue;
    remove_keys(name);
  }
  const KnownHubs hubs = core.grant() != nullptr ? core.known_hubs() : KnownHubs();
  if (core.grant() != nullptr) std::ranges::for_each(core.options().peers, remove_keys);
  for (const auto& [name, hub] : hubs) remove_keys(name);
  std::set<std::string> taken{configured.keys.public_key};
  for (const auto& [name, key] : configured.peer_public_keys) taken.insert(key);
  for (const auto& [name, keys] : configured.further_public_keys)
    taken.insert(keys.begin(), keys.end());
  // One bad key must not make the transport refuse all of them.
  const auto is_usable = [&](const std::string& name, const std::string& key) {
    return transport::is_valid_name(name) && transport::CurveKeys::is_key(key) &&
           taken.insert(key).second;
  };
  const auto accept = [&](const std::string& name, const std::string& key) {
    if (is_usable(name, key)) configured.peer_public_keys.try_emplace(name, key);
  };
  for (const auto& [name, hub] : hubs) {
    for (const std::string& key : hub.keys) {
      if (is_usable(name, key) && !configured.peer_public_keys.try_emplace(name, key).second)
        configured.further_public_keys[name].push_back(key);
    }
  }
  for (const auto& [name, record] : core.device_records()) {
    if (!is_device(name)) continue;
    if (!record.is_revoked) accept(name, record.key);
    const auto& invitation = record.invitation;
    if (invitation && invitation->hub == core.options().name &&
        invitation->expires_at_millis + expired_token_known_millis > now.wall_millis) {
      accept(std::string(enrolling_prefix) + name, invitation->token_key);
    }
  }
  const std::optional<Badge>& badge = core.badge();
  if (core.options().authenticate && badge && badge->restore)
    accept(proving_name, proving_keys(configured.keys.public_key).public_key);
  if (const Grant* grant = core.grant()) {
    for (const auto& [name, sibling] : grant->siblings) {
      accept(name, sibling.contact.substr(0, contact_key_bytes));
    }
  }
  return configured;
}

}  // namespace rejoin::node
