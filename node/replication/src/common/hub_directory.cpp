#include "common/hub_directory.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "rejoin/crdt/hash.h"

namespace rejoin::node {
namespace {

bool has_hub_with_key(const KnownHubs& hubs, const std::string& key) {
  return std::ranges::any_of(
      hubs, [&](const auto& hub) { return std::ranges::count(hub.second.keys, key) > 0; });
}

}  // namespace

std::uint64_t hash_of_key(std::string_view key) { return hash_bytes(key).low; }

void write_hubs(Writer& out, const KnownHubs& hubs) {
  out.varint(hubs.size());
  for (const auto& [name, hub] : hubs) {
    out.bytes(name);
    out.bytes(hub.endpoint);
    out.varint(hub.keys.size());
    for (const std::string& key : hub.keys) out.bytes(key);
  }
}

bool read_hubs(Reader& in, KnownHubs& hubs) {
  for (std::uint64_t left = in.varint_at_most(in.remaining()); left > 0; --left) {
    const std::string name(in.bytes(transport::name_bytes_max));
    if (!transport::is_valid_name(name)) return false;
    KnownHub& hub = hubs[name];
    hub.endpoint = in.bytes(transport::endpoint_bytes_max);
    hub.keys.resize(in.varint_at_most(HubList::keys_per_hub_max));
    for (std::string& key : hub.keys) key = in.bytes(transport::name_bytes_max);
  }
  return true;
}

bool HubDirectory::is_configured(const std::string& name) const {
  return std::ranges::count(options_.peers, name) > 0;
}

std::vector<std::string> HubDirectory::remaining_keys(const std::string& configured) const {
  const auto found = options_.public_keys.find(configured);
  if (found == options_.public_keys.end()) return {};
  std::vector<std::string> keys = found->second;
  std::erase_if(keys, [&](const std::string& key) {
    return withdrawn_keys_.contains(key) || has_hub_with_key(learned_, key);
  });
  return keys;
}

bool HubDirectory::contains(const std::string& name) const {
  if (learned_.contains(name)) return true;
  return is_configured(name) &&
         (!options_.public_keys.contains(name) || !remaining_keys(name).empty());
}

std::vector<std::string> HubDirectory::names() const {
  std::vector<std::string> names = options_.peers;
  std::erase_if(names, [&](const std::string& name) { return !contains(name); });
  for (const auto& [name, hub] : learned_) {
    if (!is_configured(name)) names.push_back(name);
  }
  return names;
}

std::string HubDirectory::endpoint_of(const std::string& name, bool prefers_advertised) const {
  const auto hub = learned_.find(name);
  if (hub == learned_.end() || (is_configured(name) && !prefers_advertised)) return "";
  return hub->second.endpoint;
}

KnownHubs HubDirectory::all() const {
  KnownHubs hubs = learned_;
  for (const std::string& name : options_.peers) {
    if (contains(name))
      std::ranges::copy(remaining_keys(name), std::back_inserter(hubs[name].keys));
  }
  return hubs;
}

// The sender's member list may lack a hub, for example after a restore. So a key is given up only
// if the sender's configuration no longer accepts it.
bool HubDirectory::update(const HubList& list) {
  if (list.hubs.empty()) return false;
  const auto is_unvouched = [&](const std::string& key) {
    return !list.other_keys.contains(hash_of_key(key));
  };
  KnownHubs learned = list.hubs;
  learned.erase(options_.name);
  for (auto [name, hub] : learned_) {
    std::erase_if(hub.keys, is_unvouched);
    if (!hub.keys.empty()) learned.try_emplace(name, std::move(hub));
  }
  std::set<std::string> withdrawn;
  for (const auto& [name, keys] : options_.public_keys) {
    if (!is_configured(name)) continue;
    for (const std::string& key : keys) {
      if (is_unvouched(key) && !has_hub_with_key(learned, key)) withdrawn.insert(key);
    }
  }
  if (learned == learned_ && withdrawn == withdrawn_keys_) return false;
  learned_ = std::move(learned);
  withdrawn_keys_ = std::move(withdrawn);
  return true;
}

std::string HubDirectory::encoded() const {
  std::string bytes;
  Writer out(bytes);
  write_hubs(out, learned_);
  out.varint(withdrawn_keys_.size());
  for (const std::string& key : withdrawn_keys_) out.bytes(key);
  return bytes;
}

void HubDirectory::restore(std::string_view bytes) {
  Reader in(bytes);
  KnownHubs learned;
  if (!read_hubs(in, learned)) return;
  std::set<std::string> withdrawn;
  for (std::uint64_t left = in.varint_at_most(in.remaining()); left > 0; --left) {
    withdrawn.emplace(in.bytes(transport::name_bytes_max));
  }
  if (!in.ok()) return;
  learned_ = std::move(learned);
  withdrawn_keys_ = std::move(withdrawn);
}

}  // namespace rejoin::node
