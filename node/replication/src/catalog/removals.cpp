#include "catalog/removals.h"

#include <algorithm>

#include "members/member_space.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/paging.h"
#include "rejoin/node/history.h"
#include "replica/copies.h"

namespace rejoin::node {

namespace {
Status check_removable(const std::string& space) {
  if (!is_system_space(space)) return {};
  return make_error(ErrorCode::invalid_argument,
                    space == members_space ? "the member list cannot be removed"
                                           : "a system space cannot be removed",
                    space);
}

// The position of a Copy::Kind::check: a nonce, whether the space is durable, and its clock.
std::string check_for(const Replica& replica, std::uint64_t nonce) {
  std::string check;
  Writer out(check);
  out.fixed64(nonce);
  out.u8(replica.durable ? 1 : 0);
  out.raw(replica.document().clock_with_retired().encoded());
  return check;
}
}  // namespace

Result<const Peer*> find_copying_peer(const PeerTable& peers, const std::string& name) {
  const Peer* peer = peers.find(name);
  if (peer == nullptr || !peer->alive || !peer->policy.trusted) {
    return make_error(ErrorCode::not_found, "'" + name + "' is not a connected peer of this node");
  }
  if (peer->policy.takes_copies) return peer;
  return make_error(ErrorCode::unsupported_version,
                    "'" + name + "' has no store or runs an earlier release; name another peer");
}

void Removals::remove(OpenSpace& space, bool is_deleted) {
  const Replica& replica = space.replica;
  replica.wait_for_users();
  ++counters().spaces_removed;
  removed_.push_back({replica.name, is_deleted, replica.durable});
  if (replica.durable) {
    uses_.driver.run(space, [&](Step& step) {
      step.append_now(DropRecord{replica.name});
      step.append_now(DropRecord{staging_name(replica.name)});
      step.append_now(DropRecord{copies::duplicate_name(replica.name)});
    });
  }
  // A later replica of that name must not inherit the record.
  if (replica.staleness.synced_at != 0)
    (void)uses_.opener.set_local(sync_times_map, replica.name, Value(0));
  if (options().overlay) uses_.members.review_in(Micros{0});  // it may be advertised as rare
  (void)uses_.held.store(replica.name, {});
  (void)uses_.local_held.discard_all(replica.name);
  drops_.erase(replica.name);
  uses_.loads.forget(space);
  uses_.agenda.remove(space);
  uses_.catalog.remove(space);
}

void Removals::discard(const DormantRow& row, bool is_deleted) {
  ++counters().spaces_removed;
  removed_.push_back({row.name, is_deleted, true});
  uses_.log.add(DropRecord{row.name});
  uses_.log.add(DropRecord{staging_name(row.name)});
  uses_.log.add(DropRecord{copies::duplicate_name(row.name)});
  uses_.dormant.remove(row);
  uses_.dormant.request_batch();
  uses_.log.close_window();
  uses_.catalog.note_removed(row.name);
  (void)uses_.held.store(row.name, {});
  for (const Peer& peer : uses_.peers.all()) {
    uses_.peers.edit(peer).sync.dormant_absent.erase(row.entry());
    uses_.peers.wake(peer);
  }
  if (options().overlay) uses_.members.review_in(Micros{0});
}

void Removals::tick() {
  if (review_at_ <= now()) remove_deleted();
  if (ask_at_ > now()) return;
  ask_at_ = drops_.empty() ? never : now() + options().resend_after;
  for (const auto& [name, drop] : drops_) {
    const Peer* peer = uses_.peers.find(drop.peer);
    if (peer == nullptr || !peer->alive || !peer->policy.takes_copies) continue;
    uses_.sender.send(*peer, transport::Copy{name, transport::Copy::Kind::check, drop.check},
                      uses_.catalog.find(name)->replica.log.barrier);
  }
}

// ---- Dropping the local copy ----

Status Removals::drop(OpenSpace& space, const std::string& peer_name) {
  Replica& replica = space.replica;
  if (Status removable = check_removable(replica.name); !removable) return removable;
  if (replica.is_leaving)
    return make_error(ErrorCode::busy, "the space is already being dropped", replica.name);
  if (is_read_only(replica.name) ||
      is_outside_rule(replica)) {  // no peer would ever take what is only here
    remove(space, false);
    return {};
  }
  if (auto peer = find_copying_peer(uses_.peers, peer_name); !peer) return peer.error();
  drops_[replica.name] = {peer_name, check_for(replica, context().random.next())};
  replica.is_leaving = true;
  ask_at_ = now();
  return {};
}

void Removals::cancel_drop(OpenSpace& space) {
  drops_.erase(space.replica.name);
  space.replica.is_leaving = false;
}

// A node that is dropping its own copy confirms nothing. So nodes that name each other cannot all
// drop theirs.
void Removals::on_check(const Peer& peer, const transport::Copy& message) {
  const bool had_it = peer.policy.dependent && uses_.devices.may_hold(peer.name, message.space);
  if (!had_it && !peer.policy.may_read(message.space)) return;
  if (had_it && uses_.catalog.is_deleted(message.space))
    return uses_.sender.send(peer, transport::Copy{message.space, transport::Copy::Kind::deletion});
  const OpenSpace* space = uses_.waker.find(message.space).value_or(nullptr);
  if (space == nullptr || space->replica.is_leaving) return;
  const Replica& replica = space->replica;
  Reader in(message.position);
  in.fixed64();
  const bool needs_disk = in.u8() != 0;
  const Result<Clock> writes = Clock::decode(in.raw(in.remaining()));
  if (!in.ok() || !writes)
    return malformed(peer.name, message.space, "a check of a copy cannot be parsed");
  const auto is_durable = [&](const auto& entry) {
    return replica.is_durable({entry.first, entry.second}, uses_.log.durable());
  };
  if ((needs_disk && !replica.durable) || !std::ranges::all_of(*writes, is_durable)) return;
  uses_.sender.send(
      peer, transport::Copy{message.space, transport::Copy::Kind::confirmation, message.position},
      replica.log.barrier);
}

void Removals::on_confirmation(const Peer& peer, const transport::Copy& message) {
  OpenSpace* space = uses_.catalog.find(message.space);
  if (space != nullptr && can_return(space->replica) &&
      message.position == check_for(space->replica, 0)) {
    remove(*space, false);
    return uses_.catalog.allow_reopening(message.space);
  }
  const auto drop = drops_.find(message.space);
  if (drop == drops_.end() || !peer.policy.primary || drop->second.peer != peer.name ||
      drop->second.check != message.position) {
    return;
  }
  remove(*space, false);
}

// ---- Spaces that were taken out of a device's rule ----

bool Removals::is_outside_rule(const Replica& replica) const {
  return is_device() && !replica.name.starts_with("rejoin.") &&
         !own_grant().permissions.may_read(replica.name);
}

bool Removals::can_return(const Replica& replica) const {
  if (!is_outside_rule(replica) || replica.document().clock_with_retired().empty()) return false;
  bool has_attachments = true;
  (void)catch_load_error(
      [&] { has_attachments = replica.document().root().contains(attachments_map, Type::map); });
  return !has_attachments || replica.attachments.is_all_shared;
}

// Rules change only when a hub restarts, so the backoff starts again with each connection.
void Removals::return_withdrawn(const Peer& hub) {
  if (now() - returned_at_ < returned_at_ - hub.alive_since) return;
  returned_at_ = now();
  for (const auto& space : uses_.catalog.all()) {
    const Replica& replica = space->replica;
    if (!can_return(replica)) continue;
    uses_.sender.send(
        hub, transport::Copy{replica.name, transport::Copy::Kind::check, check_for(replica, 0)},
        replica.log.barrier);
  }
}

// ---- Deleting everywhere ----

Status Removals::check_support() const {
  const auto lacking = uses_.members.lacking(MemberEntry::deleting_capability);
  if (lacking.empty()) return {};
  return make_error(ErrorCode::unsupported_version,
                    "member '" + *lacking.begin() +
                        "' has not announced that it can delete spaces; upgrade it and let it "
                        "connect, or remove it from the cluster");
}

Status Removals::delete_everywhere(const std::string& space, const std::string& author) {
  if (Status removable = check_removable(space); !removable) return removable;
  if (is_device()) {
    return make_error(ErrorCode::invalid_argument,
                      "a device cannot delete a space; run the command on a hub", space);
  }
  return write_tombstone(space, author);
}

void Removals::on_deletion(const std::string& space) {
  if (is_device() && check_removable(space)) (void)write_tombstone(space, options().name);
}

Status Removals::write_tombstone(const std::string& space, const std::string& author) {
  OpenSpace* members = uses_.catalog.member_list();
  if (members == nullptr)
    return make_error(ErrorCode::not_found, "the member list is not open on this node");
  if (!is_deleted_in(members->replica.document(), space)) {
    if (Status valid = Catalog::check_name(space); !valid) return valid;
    if (Status supported = check_support(); !supported) return supported;
    const auto written =
        uses_.driver.write(*members, author, "deletes a space", [&](Transaction& transaction) {
          return transaction.root()
              .map(deleted_spaces_map)
              .flag(deleted_space_key(space))
              .set(true);
        });
    if (!written) return written.error();
  }
  remove_deleted();
  return {};
}

std::size_t Removals::count_tombstones() const {
  return uses_.catalog.member_list()
      ->replica.document()
      .root()
      .map(deleted_spaces_map)
      .children()
      .size();
}

void Removals::on_members_changed() {
  if (count_tombstones() != tombstones_) review_at_ = now();
}

// A crash may come between a tombstone and the removal.
void Removals::on_load(const OpenSpace& space) {
  if (uses_.catalog.is_deleted(space.replica.name)) review_at_ = now();
}

Status Removals::discard_deleted() {
  if (uses_.dormant.total().count == 0) return {};
  const MapView tombstones =
      uses_.catalog.member_list()->replica.document().root().map(deleted_spaces_map);
  for (const Child& tombstone : tombstones.children()) {
    const std::uint64_t position = position_in_deleted_key(tombstone.name);
    if (swept_.contains(position)) continue;
    std::vector<DormantRow> rows;
    REJOIN_TRY(uses_.dormant.for_each({position, SpaceRange::depth_max},
                                      [&](DormantRow& row) { rows.push_back(std::move(row)); }));
    for (const DormantRow& row : rows) {
      if (uses_.catalog.is_deleted(row.name)) discard(row, true);
    }
    swept_.insert(position);
  }
  return {};
}

void Removals::remove_deleted() {
  review_at_ = never;
  if (const Status discarded = discard_deleted(); !discarded) {
    load_failed("", discarded.error());
    review_at_ = now() + options().exchange_interval;
  }
  tombstones_ = count_tombstones();
  std::vector<OpenSpace*> deleted;
  for (const auto& space : uses_.catalog.all()) {
    if (uses_.catalog.is_deleted(space->replica.name)) deleted.push_back(space.get());
  }
  for (OpenSpace* space : deleted) remove(*space, true);
}

}  // namespace rejoin::node
