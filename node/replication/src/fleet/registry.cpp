#include "fleet/registry.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <utility>

#include "fleet/devices.h"
#include "membership/membership.h"
#include "membership/neighbours.h"
#include "peers/identities.h"
#include "peers/peers.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/history.h"
#include "sending/sender.h"
#include "space/commits.h"
#include "space/spaces.h"

namespace rejoin::node {
namespace {

// The fields of a record (docs/internals/formats.md, "System spaces").
constexpr char key_field[] = "key";
constexpr char revoked_field[] = "revoked";
constexpr char invitation_field[] = "invitation";
constexpr char contact_field[] = "contact";
constexpr char links_field[] = "links";  // by hub: the time, negative for a disconnection

Value invitation_value(const DeviceRecord::Invitation& invitation) {
  std::string bytes;
  Writer out(bytes);
  out.bytes(invitation.hub);
  out.bytes(invitation.token_key);
  out.varint(invitation.expires_at_millis);
  out.bytes(invitation.used_by);
  return Value::bytes(bytes);
}

DeviceRecord read_device_record(const MapView& stored) {
  const auto bytes_of = [&](const char* field) {
    return std::string(stored.reg(field).get().value_or(Value()).contents());
  };
  DeviceRecord record;
  record.key = bytes_of(key_field);
  record.is_revoked = stored.flag(revoked_field).get();
  record.contact = bytes_of(contact_field).substr(0, transport::endpoint_bytes_max);

  const std::string bytes = bytes_of(invitation_field);
  Reader in(bytes);
  DeviceRecord::Invitation invitation;
  invitation.hub = in.bytes(transport::name_bytes_max);
  invitation.token_key = in.bytes(transport::name_bytes_max);
  invitation.expires_at_millis = in.varint();
  invitation.used_by = in.bytes(transport::name_bytes_max);
  if (in.ok()) record.invitation = std::move(invitation);

  const MapView links = stored.map(links_field);
  for (const Child& hub : links.children()) {
    const std::optional<Value> time = links.reg(hub.name).get();
    if (!time || !time->is_integer()) continue;
    record.links[hub.name] = {time->as_integer() > 0,
                              static_cast<std::uint64_t>(std::abs(time->as_integer()))};
  }
  return record;
}

bool has_same_keys(const DeviceRecord& a, const DeviceRecord& b) {
  return a.key == b.key && a.is_revoked == b.is_revoked && a.invitation == b.invitation;
}

}  // namespace

bool Registry::can_record(std::string_view name) {
  return transport::is_valid_name(name) && !name.starts_with("rejoin.");
}

// ---- Commands ----

Status Registry::write(const std::string& name, const std::string& author, const char* note,
                       const std::function<Status(MapRef)>& change) {
  SpaceReplica* space = uses_.spaces.find(devices_space);
  if (options().devices.empty() || space == nullptr) {
    return make_error(ErrorCode::invalid_argument,
                      "this node is not a hub; add a [[devices]] rule to its configuration");
  }
  if (!transport::is_valid_name(name) || name.find('*') != std::string::npos ||
      !uses_.devices.is_device_name(name)) {
    return make_error(ErrorCode::invalid_argument, "no [[devices]] rule matches this name", name);
  }
  if (!can_record(name)) {
    return make_error(ErrorCode::invalid_argument,
                      "names that start with \"rejoin.\" are reserved; choose another one", name);
  }
  const Status written = uses_.commits.transact(
      *space, author, note, [&](Transaction& t) { return change(t.root().map(name)); });
  read_records();
  return written;
}

Status Registry::invite(const std::string& name, const DeviceRecord::Invitation& invitation,
                        const std::string& author) {
  return write(name, author, "invites a device", [&](MapRef record) {
    return record.reg(invitation_field).set(invitation_value(invitation));
  });
}

Status Registry::enrol(const std::string& name, const std::string& key) {
  read_records();
  const auto refused = [&](const char* why) { return make_error(ErrorCode::expired, why, name); };
  const auto found = records_.find(name);
  DeviceRecord::Invitation invitation;
  if (found != records_.end()) invitation = found->second.invitation.value_or(invitation);
  if (invitation.hub != options().name)
    return refused("the token was withdrawn; ask for a new one");
  if (invitation.used_by == key) return {};
  if (!invitation.used_by.empty()) return refused("the token was already used; ask for a new one");
  if (invitation.expires_at_millis <= context_.now.wall_millis) {
    return refused("the token has expired; ask for a new one");
  }
  invitation.used_by = key;
  return write(name, name, "enrols", [&](MapRef record) {
    Status done = record.reg(invitation_field).set(invitation_value(invitation));
    if (done) done = record.reg(key_field).set(Value(key));
    return done ? record.flag(revoked_field).set(false) : done;
  });
}

// The flag wins over a concurrent enrolment.
Status Registry::revoke(const std::string& name, const std::string& author) {
  return write(name, author, "revokes a device", [&](MapRef record) {
    Status done = record.reg(invitation_field).clear();
    if (done) done = record.reg(contact_field).clear();
    return done ? record.flag(revoked_field).set(true) : done;
  });
}

// ---- Observations ----

// A device's first link is written at once, because expiry waits for it only from then on.
void Registry::note_link(const std::string& name, bool is_up) {
  const auto record = records_.find(name);
  const bool was_linked = record != records_.end() && !record->second.links.empty();
  if (!was_linked && !unwritten_links_.contains(name)) write_at_ = now();
  unwritten_links_[name] = {is_up, context_.now.wall_millis};
  due_ = std::min(due_, std::max(now(), write_at_));
}

void Registry::note_contact(const std::string& name, const std::string& contact) {
  const auto record = records_.find(name);
  unwritten_contacts_.erase(name);
  if (contact == (record == records_.end() ? "" : record->second.contact)) return;
  unwritten_contacts_[name] = contact;
  due_ = std::min(due_, std::max(now(), write_at_));
}

void Registry::write_observations(SpaceReplica& space) {
  write_at_ = now() + options().exchange_interval;
  const auto write_all = [&](Transaction& transaction) -> Status {
    for (const auto& [name, link] : unwritten_links_) {
      const auto time = static_cast<std::int64_t>(link.since_millis);
      RegisterRef cell = transaction.root().map(name).map(links_field).reg(options().name);
      if (Status set = cell.set(Value(link.is_up ? time : -time)); !set) return set;
    }
    for (const auto& [name, contact] : unwritten_contacts_) {
      RegisterRef cell = transaction.root().map(name).reg(contact_field);
      if (Status set = cell.set(Value(contact)); !set) return set;
    }
    return {};
  };
  if (!uses_.commits.transact(space, options().name, "", write_all)) return;
  unwritten_links_.clear();
  unwritten_contacts_.clear();
}

void Registry::changed() {
  is_stale_ = true;
  if (!options().devices.empty()) due_ = now();
}

void Registry::tick() {
  if (due_ > now()) return;
  const SpaceReplica* members = uses_.spaces.find(members_space);
  if (members == nullptr || !uses_.spaces.open(devices_space, {members->durable})) {
    due_ = now() + options().exchange_interval;
    return;
  }
  if (!std::exchange(has_started_, true)) {
    read_records();
    for (const auto& [name, record] : records_) {  // the previous process had no time to say so
      const auto link = record.links.find(options().name);
      if (link == record.links.end() || !link->second.is_up) continue;
      unwritten_links_.try_emplace(name, DeviceRecord::Link{false, context_.now.wall_millis});
    }
  }
  const auto has_unwritten = [&] {
    return !unwritten_links_.empty() || !unwritten_contacts_.empty();
  };
  if (has_unwritten() && write_at_ <= now()) write_observations(*uses_.spaces.find(devices_space));
  read_records();
  due_ = has_unwritten() ? std::max(write_at_, now() + Micros{1}) : never;
}

// ---- Reading ----

// The names that the events since the last reading wrote, or all if some of those are missing.
Registry::Names Registry::names_to_read(const SpaceReplica& space) {
  const Clock before = std::exchange(read_clock_, space.document.clock_with_retired());
  Names names;
  bool is_complete = space.recent.bytes_beyond(before, read_clock_).has_value();
  if (is_complete) {
    for (const EventPtr& event : space.recent.collect(before, read_clock_, UINT64_MAX, SIZE_MAX)) {
      for (const Path& path : paths_of(*event)) {
        is_complete = is_complete && path.depth() > 0;
        if (is_complete) names.emplace(path.steps().front().key.contents());
      }
    }
  }
  if (is_complete) return names;
  for (const auto& [name, record] : records_) names.insert(name);
  for (const Child& child : space.document.root().children()) names.insert(child.name);
  return names;
}

void Registry::read_records() {
  const SpaceReplica* space = uses_.spaces.find(devices_space);
  if (space == nullptr || !std::exchange(is_stale_, false)) return;
  const MapView root = space->document.root();
  bool has_other_keys = false;
  std::map<std::string, Site> former_sites;
  for (const std::string& name : names_to_read(*space)) {
    const bool exists = can_record(name) && root.contains(name, Type::map);
    const DeviceRecord record = exists ? read_device_record(root.map(name)) : DeviceRecord();
    has_other_keys |= !has_same_keys(std::exchange(records_[name], record), record);
    if (!exists) records_.erase(name);
    index_record(name, record, former_sites);
  }
  if (has_other_keys) {
    ++context_.keys_version;
    disconnect_revoked();
  }
  for (const auto& [name, former] : former_sites) {
    const Site site = linked_devices(name);
    if (site == former) continue;
    for (const auto& [device, sibling] : site) {
      if (const Peer* peer = uses_.peers.find(device)) uses_.identities.introduce_anew(*peer);
    }
  }
}

// `former_sites` keeps each site as it was before its first change.
void Registry::index_record(const std::string& name, const DeviceRecord& record,
                            std::map<std::string, Site>& former_sites) {
  const std::optional<Permissions> permissions = permissions_of(options().devices, name);
  if (!permissions) return;
  const bool is_active = !record.is_revoked && !record.links.empty();
  for (const std::string& pattern : permissions->write) {
    auto& writers =
        pattern.find('*') == std::string::npos ? writers_by_space_ : writers_by_pattern_;
    if (is_active) {
      writers[pattern].insert(name);
    } else if (const auto found = writers.find(pattern); found != writers.end()) {
      found->second.erase(name);
    }
  }
  const std::string& site = permissions->site;
  if (site.empty()) return;
  if (!former_sites.contains(site)) former_sites.emplace(site, linked_devices(site));
  if (is_active && !record.contact.empty()) {
    sites_[site][name] = {record.contact, permissions->write};
  } else {
    sites_[site].erase(name);
  }
}

// The devices of a site that sync with each other.
Registry::Site Registry::linked_devices(const std::string& site) const {
  const auto found = sites_.find(site);
  if (found == sites_.end()) return {};
  const Site& all = found->second;
  const auto count = static_cast<std::ptrdiff_t>(std::min(all.size(), site_devices_max));
  return {all.begin(), std::next(all.begin(), count)};
}

void Registry::disconnect_revoked() {
  uses_.sender.discard([&](const std::string& name) { return is_revoked(name); });
  for (const Peer& peer : uses_.peers.devices()) {
    if (peer.incarnation != 0 && is_revoked(peer.name)) uses_.neighbours.part(peer, true);
  }
}

bool Registry::is_revoked(const std::string& name) const {
  const auto record = records_.find(name);
  return record != records_.end() && record->second.is_revoked;
}

Grant Registry::grant_for(const std::string& name) const {
  Grant grant{permissions_of(options().devices, name).value_or(Permissions()),
              std::chrono::ceil<std::chrono::milliseconds>(options().member_away_after)};
  grant.siblings = linked_devices(grant.permissions.site);
  if (grant.siblings.erase(name) == 0) grant.siblings.clear();
  // It learns no name of a space that only the sibling may write.
  for (auto& [other, sibling] : grant.siblings) {
    std::erase_if(sibling.write, [&](const std::string& pattern) {
      return !grant.permissions.may_write(pattern);
    });
  }
  return grant;
}

std::vector<std::string> Registry::writers_of(const std::string& space) const {
  std::vector<std::string> writers;
  if (const auto exact = writers_by_space_.find(space); exact != writers_by_space_.end()) {
    writers.assign(exact->second.begin(), exact->second.end());
  }
  for (const auto& [pattern, names] : writers_by_pattern_) {
    if (matches(pattern, space)) writers.insert(writers.end(), names.begin(), names.end());
  }
  return writers;
}

std::vector<DeviceStatus> Registry::status(Now at) const {
  std::map<std::string, DeviceStatus> by_name;
  for (const Peer& peer : uses_.peers.devices()) {
    if (is_device() || !peer.alive || peer.is_twin) continue;
    by_name.emplace(peer.name, uses_.devices.status_of(peer, at));
  }
  for (const auto& [name, record] : records_) {
    if (!by_name.contains(name)) by_name.emplace(name, status_of(name, record, at));
  }
  std::vector<DeviceStatus> all;
  all.reserve(by_name.size());
  for (auto& [name, status] : by_name) all.push_back(std::move(status));
  return all;
}

DeviceStatus Registry::status_of(const std::string& name, const DeviceRecord& record,
                                 Now at) const {
  using State = DeviceStatus::State;
  std::map<std::string, DeviceRecord::Link> links = record.links;
  if (const auto unwritten = unwritten_links_.find(name); unwritten != unwritten_links_.end()) {
    links[options().name] = unwritten->second;
  }
  DeviceStatus status;
  status.name = name;
  status.state = links.empty() ? State::invited : State::offline;
  for (const auto& [hub, link] : links) {
    const bool is_other_hub = hub != options().name;
    const bool is_up = link.is_up && is_other_hub && uses_.membership.is_member(hub) &&
                       uses_.membership.life_of(hub) == Life::alive;
    const bool is_better = std::pair(is_up, link.since_millis) >
                           std::pair(status.state == State::elsewhere, status.since_millis);
    if (!is_better) continue;
    status.state = is_up ? State::elsewhere : State::offline;
    status.hub = hub;
    status.since_millis = link.since_millis;
    status.reason = link.is_up && is_other_hub && !is_up ? "its last hub is unreachable" : "";
  }
  if (record.is_revoked) {
    status.state = State::revoked;
  } else if (links.empty() && record.invitation && record.invitation->used_by.empty() &&
             record.invitation->expires_at_millis <= at.wall_millis) {
    status.reason = "its token has expired";
  }
  const Peer* peer = uses_.peers.find(name);
  if (peer != nullptr && status.reason.empty() && !record.is_revoked) {
    status.reason = uses_.identities.trouble_with(*peer, at);
  }
  return status;
}

}  // namespace rejoin::node
