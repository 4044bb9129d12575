#include "cluster/registry.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/permissions.h"
#include "members/enrolment_proof.h"
#include "rejoin/crdt/history.h"

namespace rejoin::node {
namespace {

bool has_same_keys(const DeviceRecord& a, const DeviceRecord& b) {
  return a.key == b.key && a.is_revoked == b.is_revoked && a.invitation == b.invitation;
}

}  // namespace

// ---- Commands ----

DeviceRecord Registry::find(const std::string& name) {
  read();
  const auto found = uses_.index.records.find(name);
  return found == uses_.index.records.end() ? DeviceRecord() : found->second;
}

Status Registry::check_name(const std::string& name) const {
  if (options().devices.empty() || uses_.catalog.find(devices_space) == nullptr) {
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
  return {};
}

Status Registry::write(const std::string& name, const std::string& author, const char* note,
                       const std::function<Status(MapRef)>& change) {
  REJOIN_TRY(check_name(name));
  const Status written =
      uses_.driver.write(*uses_.catalog.find(devices_space), author, note,
                         [&](Transaction& t) { return change(t.root().map(name)); });
  read();
  return written;
}

Status Registry::check_spaces_of(const std::string& name) const {
  const std::optional<Permissions> permissions = permissions_of(options().devices, name);
  if (!permissions) return {};
  for (const std::string& space : permissions->vote) {
    if (!uses_.catalog.is_deleted(space)) continue;
    return make_error(ErrorCode::invalid_argument,
                      "the device's space was deleted, and its name cannot be used again; give the "
                      "device new spaces with `rejoin devices invite --as NEW_NAME`",
                      space);
  }
  return {};
}

Status Registry::invite(const std::string& name, DeviceRecord::Invitation invitation,
                        const std::string& author) {
  const DeviceRecord known = find(name);
  if (invitation.alias.empty() && !known.is_removed) invitation.alias = known.alias;
  if (!invitation.alias.empty()) REJOIN_TRY(check_name(invitation.alias));
  const std::string& spaces_name = invitation.alias.empty() ? name : invitation.alias;
  REJOIN_TRY(check_unambiguous(options().devices, spaces_name));
  REJOIN_TRY(check_spaces_of(spaces_name));
  if (may_overlap(options().devices)) {
    for (const std::string& other : uses_.index.known_names()) {
      if (other == name) continue;
      const std::string alias = uses_.index.alias_of(other);
      REJOIN_TRY(check_separate(options().devices, spaces_name, alias.empty() ? other : alias));
    }
  }
  return write(name, author, "invites a device",
               [&](MapRef record) { return device_record::write_invitation(record, invitation); });
}

Status Registry::enrol(const std::string& name, const std::string& key) {
  const auto refused = [&](const char* why) { return make_error(ErrorCode::expired, why, name); };
  const DeviceRecord known = find(name);
  DeviceRecord::Invitation invitation = known.invitation.value_or(DeviceRecord::Invitation());
  if (invitation.hub != options().name)
    return refused("the token was withdrawn; ask for a new one");
  if (invitation.used_by == key) return {};
  if (!invitation.used_by.empty()) return refused("the token was already used; ask for a new one");
  if (invitation.expires_at_millis <= wall_millis()) {
    return refused("the token has expired; ask for a new one");
  }
  if (uses_.index.may_lack_revocations) {  // or the record that this token was used
    return make_error(ErrorCode::invalid_argument,
                      "the hub '" + options().name + "' " + unconfirmed_restore_text, name);
  }
  REJOIN_TRY(
      check_unambiguous(options().devices, invitation.alias.empty() ? name : invitation.alias));
  invitation.used_by = key;
  const device_record::Enrolment enrolment{
      key, std::max({wall_millis(), known.serial + 1, known.revoked_at_millis + 1}),
      invitation.alias, invitation.token_key,
      known.has_predecessor || (!known.links.empty() && known.key != key)};
  return write(name, name, "enrols", [&](MapRef record) -> Status {
    REJOIN_TRY(device_record::write_invitation(record, invitation));
    return device_record::write_enrolment(record, enrolment);
  });
}

// A hub that was not restored has lost no enrolment. One that started empty knows no revocation.
Result<std::string> Registry::prove(std::string_view bytes) {
  const auto proof = restore_record() != nullptr && options().authenticate
                         ? EnrolmentProof::verify(options(), bytes)
                         : std::nullopt;
  if (!proof) return make_error(ErrorCode::invalid_argument, "this hub does not accept the proof");
  const DeviceRecord known = find(proof->device);
  const bool is_time_unknown = known.is_revoked && known.revoked_at_millis == 0;
  if (is_time_unknown ||
      proof->enrolment.serial <= std::max(known.serial, known.revoked_at_millis)) {
    return make_error(ErrorCode::expired, "this hub knows a later enrolment or revocation",
                      proof->device);
  }
  REJOIN_TRY(write(proof->device, proof->device, "proves its enrolment", [&](MapRef record) {
    return device_record::write_enrolment(record, proof->enrolment);
  }));
  return proof->device;
}

Status Registry::revoke(const std::string& name, const std::string& author, bool is_removal) {
  return write(name, author, is_removal ? "removes a device" : "revokes a device",
               [&](MapRef record) {
                 return device_record::write_revocation(record, wall_millis(), is_removal);
               });
}

Status Registry::confirm_revocations() {
  REJOIN_TRY(revocations_.confirm());
  tick();
  return {};
}

// ---- Observations ----

void Registry::write_observations(OpenSpace& space) {
  DeviceIndex& index = uses_.index;
  index.write_at = now() + options().exchange_interval;
  const auto write_all = [&](Transaction& transaction) -> Status {
    MapRef root = transaction.root();
    for (const auto& [name, link] : index.unwritten_links)
      REJOIN_TRY(device_record::write_link(root.map(name), options().name, link));
    for (const auto& [name, contact] : index.unwritten_contacts)
      REJOIN_TRY(device_record::write_contact(root.map(name), contact));
    for (const auto& [name, holdings] : index.unwritten_holdings)
      REJOIN_TRY(device_record::write_holdings(root.map(name), holdings));
    return {};
  };
  if (!uses_.driver.write(space, options().name, "", write_all)) return;
  index.unwritten_links.clear();
  index.unwritten_contacts.clear();
  index.unwritten_holdings.clear();
}

void Registry::on_changed() {
  if (!options().devices.empty() && has_unread_writes()) uses_.index.review_at = now();
}

bool Registry::has_unread_writes() const {
  const OpenSpace* space = uses_.catalog.find(devices_space);
  return space != nullptr && space->replica.document().clock_with_retired() != read_clock_;
}

void Registry::tick() {
  const OpenSpace* members = uses_.catalog.member_list();
  if (members == nullptr || !uses_.opener.open(devices_space, {members->replica.durable})) {
    uses_.index.review_at = now() + options().exchange_interval;
    return;
  }
  read();
  const bool is_checked = revocations_.advance().ok();
  check_revocations();
  const auto has_unwritten = [&] {
    return !uses_.index.unwritten_links.empty() || !uses_.index.unwritten_contacts.empty() ||
           !uses_.index.unwritten_holdings.empty();
  };
  if (has_unwritten() && uses_.index.write_at <= now())
    write_observations(*uses_.catalog.find(devices_space));
  read();
  uses_.index.review_at =
      has_unwritten() ? std::max(uses_.index.write_at, now() + Micros{1}) : never;
  if (!is_checked)
    uses_.index.review_at = std::min(uses_.index.review_at, now() + options().exchange_interval);
}

// ---- Reading ----

// The names that the events since the last reading wrote, or all if some of those are missing.
Registry::Names Registry::names_to_read(const Replica& replica) {
  const Clock before = std::exchange(read_clock_, replica.document().clock_with_retired());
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
  for (const Child& child : replica.document().root().children()) names.insert(child.name);
  return names;
}

void Registry::read() {
  if (!has_unread_writes()) return;
  const OpenSpace* space = uses_.catalog.find(devices_space);
  const MapView root = space->replica.document().root();
  bool has_other_keys = false;
  std::map<std::string, DeviceIndex::Site> former_sites;
  for (const std::string& name : names_to_read(space->replica)) {
    const bool exists = DeviceIndex::can_record(name) && root.contains(name, Type::map);
    const DeviceRecord record = exists ? device_record::read(root.map(name)) : DeviceRecord();
    DeviceRecord former = std::exchange(uses_.index.records[name], record);
    has_other_keys |= !has_same_keys(former, record);
    if (!exists) uses_.index.records.erase(name);
    if (former.alias != record.alias) {
      former.is_revoked = true;
      uses_.index.index(name, former, former_sites);
      apply_alias(name);
    }
    uses_.index.index(name, record, former_sites);
    correct_link(name, record);
  }
  check_revocations();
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

// The record may come from an earlier process of this hub, also by way of another hub.
void Registry::correct_link(const std::string& name, const DeviceRecord& record) {
  const auto link = record.links.find(options().name);
  if (link == record.links.end() || uses_.index.unwritten_links.contains(name)) return;
  const Peer* peer = uses_.peers.find(name);
  const bool is_up = peer != nullptr && peer->device.is_connected;
  if (link->second.is_up != is_up) uses_.index.note_link(name, is_up);
}

// The permissions of a connected device never change.
void Registry::apply_alias(const std::string& name) {
  for (const Peer& peer : uses_.peers.devices()) {
    if (peer.name != name) continue;
    if (peer.incarnation != 0) uses_.neighbours.part(peer, true);
    uses_.peers.update_policy(peer);
  }
}

void Registry::check_revocations() {
  revocations_.read();
  if (!uses_.index.may_lack_revocations) return;
  for (const Peer& peer : uses_.peers.devices()) {
    if (peer.incarnation != 0) uses_.neighbours.part(peer, true);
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
