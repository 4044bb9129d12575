#include "cluster/recovery.h"

#include <algorithm>
#include <utility>

#include "cluster/device_status.h"
#include "host/hosting.h"
#include "rejoin/node/time_text.h"

namespace rejoin::node {

Recovery::Recovery(Context& context, const Uses& uses) : Part(context), uses_(uses) {
  const Badge::Restore* restored = restore_record();
  if (restored == nullptr || restored->is_answered) return;
  uses_.wait.is_unknown = true;
  due_ = now();
}

// ---- Answers ----

// The comparison of all spaces has woken those that differ. The member list has the claims.
bool Recovery::has_member_answered(const Peer& member) const {
  const auto awaits_it = [&](const auto& space) {
    const Replica& replica = space->replica;
    return replica.writer.awaits_rights &&
           (replica.kind == Replica::Kind::members || may_hold_rights(replica.document())) &&
           replica.is_shared_with(member) && !replica.writer.confirmed_by.contains(member.name);
  };
  return member.sync.has_walked && std::ranges::none_of(uses_.catalog.all(), awaits_it);
}

void Recovery::note_answers() {
  for (const Peer& member : uses_.peers.all()) {
    if (member.alive && member.policy.primary && has_member_answered(member))
      answered_members_.insert(member.name);
  }
  for (const Peer& device : uses_.peers.devices()) {
    if (!device.alive || !device.policy.primary || answered_devices_.contains(device.name))
      continue;
    const DeviceSync sync(uses_.catalog, device);
    if (sync.is_reported && sync.unsent == 0 && sync.is_stored && sync.first_stale == nullptr)
      answered_devices_.insert(device.name);
  }
}

// A restore empties the member list, so the backup's members count until another node has sent it.
std::set<std::string> Recovery::awaited_members(const Badge::Restore& restored) const {
  const ReplicaSet& members = uses_.members;
  if (is_device()) return {};  // it asks a hub after every start
  std::set<std::string> names(members.witnesses().begin(), members.witnesses().end());
  names.insert(options().members.begin(), options().members.end());
  const bool knows_members = !answered_members_.empty();
  if (!knows_members) names.insert(restored.members.begin(), restored.members.end());
  std::erase_if(names, [&](const std::string& name) {
    const Peer* peer = uses_.peers.find(name);
    // The writes of a running member that is no neighbour arrive through the others.
    const bool is_relayed =
        knows_members && members.has_overlay() && !(peer && peer->alive) &&
        (!members.has_full_mesh() || members.entry_of(name).leaf || overlay().leaf) &&
        members.life_of(name) == Life::alive;
    return name == options().name || answered_members_.contains(name) || is_relayed;
  });
  return names;
}

std::map<std::string, Permissions> Recovery::awaited_devices() const {
  std::map<std::string, Permissions> devices;
  if (is_device()) {
    for (const auto& [name, sibling] : own_grant().siblings) {
      if (!answered_devices_.contains(name)) devices[name].write = sibling.write;
    }
  }
  const auto is_at_answered_hub = [&](const auto& link) {
    return link.second.is_up && answered_members_.contains(link.first);
  };
  for (const auto& [name, record] : uses_.devices.records) {
    // One that was only invited when the backup was made may have enrolled since.
    if (record.is_revoked || answered_devices_.contains(name) ||
        std::ranges::any_of(record.links, is_at_answered_hub)) {
      continue;
    }
    devices[name] = uses_.devices.permissions_for(name);
  }
  return devices;
}

void Recovery::set_wait(RestoreWait wait) {
  RestoreWait& current = uses_.wait;
  if (current.is_unknown || wait.members != current.members || wait.devices != current.devices)
    uses_.succession.review_all_soon();
  current = std::move(wait);
  due_ = current.is_over() ? never : now() + options().exchange_interval;
}

void Recovery::tick() {
  Badge::Restore* restored = restore_record();
  if (restored == nullptr) return;
  note_answers();
  set_wait({false, awaited_members(*restored), awaited_devices()});
  restored->is_answered = uses_.wait.is_over();
}

// ---- The operator ----

Status Recovery::confirm(bool releases_rights) {
  Badge::Restore* restored = restore_record();
  if (restored == nullptr)
    return make_error(ErrorCode::not_found, "this node was not restored from a backup");
  restored->is_confirmed = true;
  if (!releases_rights) return {};
  restored->is_answered = true;
  set_wait({});
  return {};
}

std::vector<std::string> Recovery::remarks() const {
  constexpr std::size_t names_max = 5;
  const Badge::Restore* restored = restore_record();
  std::vector<std::string> texts;
  if (restored == nullptr) return texts;
  const std::string start =
      "this node was restored from a backup of " + time_text(restored->backup_millis);
  std::vector<std::string> names(uses_.wait.members.begin(), uses_.wait.members.end());
  for (const auto& [name, permissions] : uses_.wait.devices) names.push_back(name);
  if (!names.empty()) {
    std::string& text =
        texts.emplace_back(start + ", and does not use its escrow rights in the spaces of ");
    for (std::size_t i = 0; i < std::min(names.size(), names_max); ++i)
      text += (i > 0 ? ", " : "") + names[i];
    if (names.size() > names_max)
      text += " and " + std::to_string(names.size() - names_max) + " more";
    text +=
        " until they have synced; to accept the risk of spending rights twice, run `rejoin "
        "confirm-restore --release-rights`";
  }
  return texts;
}

}  // namespace rejoin::node
