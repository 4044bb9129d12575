#include "cluster/registry.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <utility>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/history.h"
#include "rejoin/crdt/types/flag.h"
#include "rejoin/crdt/types/register.h"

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

// ---- Commands ----

Status Registry::write(const std::string& name, const std::string& author, const char* note,
                       const std::function<Status(MapRef)>& change) {
  OpenSpace* space = uses_.catalog.find(devices_space);
  if (options().devices.empty() || space == nullptr) {
    return make_error(ErrorCode::invalid_argument,
                      "this node is not a hub; add a [[devices]] rule to its configuration");
  }
  if (!transport::is_valid_name(name) || name.find('*') != std::string::npos ||
      !uses_.index.is_restricted(name)) {
    return make_error(ErrorCode::invalid_argument, "no [[devices]] rule matches this name", name);
  }
  if (!DeviceIndex::can_record(name)) {
    return make_error(ErrorCode::invalid_argument,
                      "names that start with \"rejoin.\" are reserved; choose another one", name);
  }
  const Status written = uses_.driver.write(
      *space, author, note, [&](Transaction& t) { return change(t.root().map(name)); });
  read();
  return written;
}

Status Registry::invite(const std::string& name, const DeviceRecord::Invitation& invitation,
                        const std::string& author) {
  return write(name, author, "invites a device", [&](MapRef record) {
    return record.reg(invitation_field).set(invitation_value(invitation));
  });
}

Status Registry::enrol(const std::string& name, const std::string& key) {
  read();
  const auto refused = [&](const char* why) { return make_error(ErrorCode::expired, why, name); };
  const auto found = uses_.index.records.find(name);
  DeviceRecord::Invitation invitation;
  if (found != uses_.index.records.end())
    invitation = found->second.invitation.value_or(invitation);
  if (invitation.hub != options().name)
    return refused("the token was withdrawn; ask for a new one");
  if (invitation.used_by == key) return {};
  if (!invitation.used_by.empty()) return refused("the token was already used; ask for a new one");
  if (invitation.expires_at_millis <= wall_millis()) {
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

void Registry::write_observations(OpenSpace& space) {
  uses_.index.write_at = now() + options().exchange_interval;
  const auto write_all = [&](Transaction& transaction) -> Status {
    for (const auto& [name, link] : uses_.index.unwritten_links) {
      const auto time = static_cast<std::int64_t>(link.since_millis);
      RegisterRef cell = transaction.root().map(name).map(links_field).reg(options().name);
      if (Status set = cell.set(Value(link.is_up ? time : -time)); !set) return set;
    }
    for (const auto& [name, contact] : uses_.index.unwritten_contacts) {
      RegisterRef cell = transaction.root().map(name).reg(contact_field);
      if (Status set = cell.set(Value(contact)); !set) return set;
    }
    return {};
  };
  if (!uses_.driver.write(space, options().name, "", write_all)) return;
  uses_.index.unwritten_links.clear();
  uses_.index.unwritten_contacts.clear();
}

void Registry::on_changed() {
  if (!options().devices.empty() && has_unread_writes()) uses_.index.review_at = now();
}

bool Registry::has_unread_writes() const {
  const OpenSpace* space = uses_.catalog.find(devices_space);
  return space != nullptr && space->replica.document.clock_with_retired() != read_clock_;
}

void Registry::tick() {
  const OpenSpace* members = uses_.catalog.member_list();
  if (members == nullptr || !uses_.opener.open(devices_space, {members->replica.durable})) {
    uses_.index.review_at = now() + options().exchange_interval;
    return;
  }
  if (!std::exchange(has_started_, true)) {
    read();
    for (const auto& [name, record] :
         uses_.index.records) {  // the previous process had no time to say so
      const auto link = record.links.find(options().name);
      if (link == record.links.end() || !link->second.is_up) continue;
      uses_.index.unwritten_links.try_emplace(name, DeviceRecord::Link{false, wall_millis()});
    }
  }
  const auto has_unwritten = [&] {
    return !uses_.index.unwritten_links.empty() || !uses_.index.unwritten_contacts.empty();
  };
  if (has_unwritten() && uses_.index.write_at <= now())
    write_observations(*uses_.catalog.find(devices_space));
  read();
  uses_.index.review_at =
      has_unwritten() ? std::max(uses_.index.write_at, now() + Micros{1}) : never;
}

// ---- Reading ----

// The names that the events since the last reading wrote, or all if some of those are missing.
Registry::Names Registry::names_to_read(const Replica& replica) {
  const Clock before = std::exchange(read_clock_, replica.document.clock_with_retired());
  Names names;
  bool is_complete = replica.recent.bytes_beyond(before, read_clock_).has_value();
  if (is_complete) {
    for (const EventPtr& event :
         replica.recent.collect(before, read_clock_, UINT64_MAX, SIZE_MAX)) {
      for (const Path& path : paths_of(*event)) {
        is_complete = is_complete && path.depth() > 0;
        if (is_complete) names.emplace(path.steps().front().key.contents());
      }
    }
  }
  if (is_complete) return names;
  for (const auto& [name, record] : uses_.index.records) names.insert(name);
  for (const Child& child : replica.document.root().children()) names.insert(child.name);
  return names;
}

void Registry::read() {
  if (!has_unread_writes()) return;
  const OpenSpace* space = uses_.catalog.find(devices_space);
  const MapView root = space->replica.document.root();
  bool has_other_keys = false;
  std::map<std::string, DeviceIndex::Site> former_sites;
  for (const std::string& name : names_to_read(space->replica)) {
    const bool exists = DeviceIndex::can_record(name) && root.contains(name, Type::map);
    const DeviceRecord record = exists ? read_device_record(root.map(name)) : DeviceRecord();
    has_other_keys |= !has_same_keys(std::exchange(uses_.index.records[name], record), record);
    if (!exists) uses_.index.records.erase(name);
    uses_.index.index(name, record, former_sites);
  }
  if (has_other_keys) {
    ++context().keys_version;
    disconnect_revoked();
  }
  for (const auto& [name, former] : former_sites) {
    const DeviceIndex::Site site = uses_.index.linked_devices(name);
    if (site == former) continue;
    for (const auto& [device, sibling] : site) {
      if (const Peer* peer = uses_.peers.find(device)) uses_.hellos.introduce_again(*peer);
    }
  }
}

void Registry::disconnect_revoked() {
  uses_.sender.discard([&](const std::string& name) { return uses_.index.is_revoked(name); });
  for (const Peer& peer : uses_.peers.devices()) {
    if (peer.incarnation != 0 && uses_.index.is_revoked(peer.name))
      uses_.neighbours.part(peer, true);
  }
}

}  // namespace rejoin::node
