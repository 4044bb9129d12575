// The commands and queries of a Core about devices.
#include <algorithm>
#include <ranges>
#include <utility>

#include "cluster/device_status.h"
#include "core_impl.h"

namespace rejoin::node {

// ---- Commands ----

Status Core::set_rules(std::vector<DeviceRule> devices, std::vector<SpacePattern> carried,
                       Now now) {
  return impl_->run(
      now, [&] { return impl_->hub_settings.set_rules(std::move(devices), std::move(carried)); });
}

void Core::set_public_keys(PublicKeys keys, Now now) {
  impl_->run(now, [&] { impl_->hub_settings.set_public_keys(std::move(keys)); });
}

Status Core::invite_device(const std::string& name, const DeviceRecord::Invitation& invitation,
                           const std::string& author, Now now) {
  return impl_->run(now, [&] { return impl_->registry.invite(name, invitation, author); });
}

Status Core::enrol_device(const std::string& name, const std::string& key, Now now) {
  return impl_->run(now, [&] { return impl_->registry.enrol(name, key); });
}

Status Core::revoke_device(const std::string& name, const std::string& author, Now now) {
  return impl_->run(now, [&] { return impl_->registry.revoke(name, author, false); });
}

Status Core::remove_device(const std::string& name, const std::string& author, Now now) {
  return impl_->run(now, [&] { return impl_->registry.revoke(name, author, true); });
}

Result<std::string> Core::prove_enrolment(std::string_view proof, Now now) {
  return impl_->run(now, [&] { return impl_->registry.prove(proof); });
}

Status Core::note_erased(const std::string& space, const Dot& request, Now now) {
  return impl_->run(now, [&] { return impl_->reporter.note_erased(space, request); });
}

Status Core::discard_local_held_write(const std::string& space, const std::string& id, Now now) {
  return impl_->run(now, [&] { return impl_->local_held.discard(space, id); });
}

// ---- Queries ----

std::vector<HeldWrite> Core::local_held_writes(const std::string& space) const {
  return impl_->local_held.list(space);
}

const DeviceRecords& Core::device_records() const { return impl_->devices.records; }

std::vector<DeviceStatus> Core::devices(Now now) const {
  return device_statuses(impl_->node, impl_->view, impl_->members, impl_->catalog,
                         impl_->identities, now);
}

std::uint64_t Core::keys_version() const { return impl_->context.keys_version; }

const Grant* Core::grant() const {
  const std::optional<Grant>& grant = impl_->context.grant;
  return grant ? &*grant : nullptr;
}

Status Core::check_rules(const std::vector<DeviceRule>& devices) const {
  return impl_->hub_settings.check_rules(devices);
}

KnownHubs Core::known_hubs() const { return impl_->context.hubs.all(); }

std::vector<std::string> Core::hubs() const {
  std::vector<std::string> names;
  for (const auto& [name, entry] : impl_->members.entries) {
    if (MemberEntry(entry).device_patience().count() > 0) names.push_back(name);
  }
  return names;
}

// A connected device may have said that it does not replicate the space.
std::vector<std::string> Core::devices_with(const std::string& name) const {
  const OpenSpace* space = impl_->catalog.find(name);
  std::vector<std::string> devices;
  for (const std::string& device : std::views::keys(impl_->devices.records)) {
    const Peer* peer = impl_->peers.find(device);
    const bool lacks_it = space && peer && peer->alive && space->replica.is_absent_at(*peer);
    if (!lacks_it && impl_->devices.may_hold(device, name)) devices.push_back(device);
  }
  return devices;
}

// The answer of any other device would not be admitted.
HistorySources Core::history_sources(const std::string& name) const {
  HistorySources sources{.members = heard(name)};
  const OpenSpace* space = impl_->catalog.find(name);
  if (space == nullptr) return sources;
  const Replica& replica = space->replica;
  std::vector<const Peer*> devices;
  for (const Slot slot : replica.devices) {
    const Peer& peer = impl_->peers.at(slot);
    if (peer.policy.primary && peer.policy.may_write(name) && replica.reaches(peer) &&
        replica.size.measured < peer.policy.permissions.space_bytes_max) {
      devices.push_back(&peer);
    }
  }
  if (devices.empty()) return sources;
  std::ranges::stable_sort(devices, std::ranges::greater{}, &Peer::alive_since);
  for (const Peer* peer : devices) sources.devices.push_back(peer->name);
  return sources;
}

std::vector<std::string> Core::spaces_written_by(const std::string& device) const {
  std::vector<std::string> names;
  const Peer* peer = impl_->peers.find(device);
  if (peer == nullptr || peer->policy.trusted) return names;
  for (const OpenSpace* space : impl_->catalog.spaces_of(*peer)) {
    if (peer->policy.may_write(space->replica.name)) names.push_back(space->replica.name);
  }
  return names;
}

std::map<std::string, std::uint64_t> Core::held_counts() const {
  std::map<std::string, std::uint64_t> totals;
  for (const auto& [space, counts] : impl_->devices.held) {
    for (const auto& [device, count] : counts) totals[space] += count;
  }
  return totals;
}

}  // namespace rejoin::node
