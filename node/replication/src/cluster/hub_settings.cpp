#include "cluster/hub_settings.h"

#include <algorithm>
#include <string>
#include <utility>

namespace rejoin::node {

// ---- Rules ----

// A link keeps the trust with which it was opened.
Status HubSettings::check_rules(const std::vector<DeviceRule>& rules) const {
  if (rules.empty() != options().devices.empty()) {
    return make_error(ErrorCode::invalid_argument,
                      "adding the first or removing the last [[devices]] rule requires a restart");
  }
  std::vector<std::string> names;
  for (const Peer& peer : uses_.peers.all()) names.push_back(peer.name);
  for (const auto& [name, entry] : uses_.members.entries) names.push_back(name);
  for (const std::string& name : names) {
    if (!permissions_of(rules, name) || uses_.index.is_restricted(name)) continue;
    return make_error(ErrorCode::invalid_argument,
                      "a [[devices]] rule matches this member; correct the rule, or restart the "
                      "hub to make the member a device",
                      name);
  }
  for (const std::string& name : uses_.index.known_names()) {
    if (uses_.index.check_site(options().devices, name))
      REJOIN_TRY(uses_.index.check_site(rules, name));
  }
  return {};
}

Status HubSettings::set_rules(std::vector<DeviceRule> rules, std::vector<SpacePattern> carried) {
  REJOIN_TRY(check_rules(rules));
  if (rules != options().devices) replace_device_rules(std::move(rules));
  context().options.carried = std::move(carried);
  // The next reading announces the rules, and opens the spaces that match now.
  uses_.members.is_stale = true;
  uses_.members.review_in(Micros{0});
  return {};
}

// The permissions of a connected device never change, so it has to connect again.
void HubSettings::replace_device_rules(std::vector<DeviceRule> rules) {
  uses_.index.set_rules(std::move(rules));
  ++context().keys_version;
  for (const Peer& peer : uses_.peers.devices()) {
    const bool is_affected = !permissions_of(options().devices, peer.name) ||
                             uses_.index.permissions_for(peer.name) != peer.policy.permissions;
    if (is_affected && peer.incarnation != 0) uses_.neighbours.part(peer, true);
    uses_.peers.update_policy(peer);
  }
  introduce_to_devices();  // their siblings may have changed
}

// ---- The list of hubs ----

void HubSettings::set_public_keys(PublicKeys keys) {
  if (keys == options().public_keys) return;
  context().options.public_keys = std::move(keys);
  ++context().keys_version;
  listed_version_.reset();
  uses_.members.review_in(Micros{0});
}

void HubSettings::review() {
  if (options().devices.empty() || listed_version_ == uses_.members.version) return;
  listed_version_ = uses_.members.version;
  HubList list = list_hubs();
  if (list == uses_.index.hub_list) return;
  uses_.index.hub_list = std::move(list);
  introduce_to_devices();
}

HubList HubSettings::list_hubs() const {
  HubList list;
  for (const auto& [name, keys] : options().public_keys) {
    const MemberEntry entry = uses_.members.entry_of(name);
    if (entry.leaf || uses_.index.is_restricted(name) || uses_.members.removed.contains(name))
      continue;
    const bool fits = list.hubs.size() < HubList::hubs_max &&
                      keys.size() <= HubList::keys_per_hub_max &&
                      entry.endpoint.size() <= transport::endpoint_bytes_max;
    if (entry.device_patience().count() > 0 && !entry.endpoint.empty() && fits) {
      list.hubs[name] = {std::string(entry.endpoint), keys};
    } else {
      for (const std::string& key : keys) list.other_keys.insert(hash_of_key(key));
    }
  }
  // Devices would give up the keys that a shortened list omits.
  const bool is_usable = !list.hubs.empty() && list.other_keys.size() <= HubList::other_keys_max;
  return is_usable ? list : HubList();
}

void HubSettings::introduce_to_devices() {
  for (const Peer& peer : uses_.peers.devices()) {
    if (!uses_.peers.is_vacant(peer)) uses_.hellos.introduce_again(peer);
  }
}

}  // namespace rejoin::node
