#include "catalog/removals.h"

#include <algorithm>

#include "host/paging.h"
#include "members/member_space.h"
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

std::string check_for(const Replica& replica, std::uint64_t nonce = 0, bool needs_events = false) {
  return DropCheck{nonce, replica.durable, needs_events, replica.document().clock_with_retired()}
      .encoded();
}
}  // namespace

Result<const Peer*> find_copying_peer(const PeerTable& peers, const std::string& name) {
  const Peer* peer = peers.find(name);
  if (peer == nullptr || !peer->alive || !peer->policy.trusted) {
    return make_error(ErrorCode::not_found, "'" + name + "' is not a connected peer of this node");
  }
  if (peer->policy.takes_copies) return peer;
  return make_error(ErrorCode::unsupported_version,
                    "'" + name + "' has no store; name another peer");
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
      step.append_now(DropRecord{patch::name_for(replica.name)});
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
  uses_.log.add(DropRecord{patch::name_for(row.name)});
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
    if (drop.is_held || peer == nullptr || !peer->alive || !peer->policy.takes_copies) continue;
    const Replica& replica = uses_.catalog.find(name)->replica;
    const std::string check = check_for(replica, drop.nonce, drop.needs_events);
    uses_.sender.send(*peer, transport::Copy{name, transport::Copy::Kind::check, check},
                      replica.log.barrier);
  }
}

// ---- Dropping the local copy ----

Status Removals::drop(OpenSpace& space, const std::string& peer_name, const DropOptions& wanted) {
  Replica& replica = space.replica;
  if (Status removable = check_removable(replica.name); !removable) return removable;
  if (replica.is_leaving)
    return make_error(ErrorCode::busy, "the space is already being dropped", replica.name);
  const bool is_stranded = is_read_only(replica.name) || is_outside_rule(replica);
  if (is_stranded && wanted.discards) {
    remove(space, false);
    return {};
  }
  if (!wanted.discards && uses_.local_held.has_any(replica.name)) {
    return make_error(ErrorCode::busy,
                      "only this node has the values in `rejoin held list`; resolve them, or add "
                      "--discard; nothing was dropped",
                      replica.name);
  }
  if (auto peer = find_copying_peer(uses_.peers, peer_name); !peer) return peer.error();
  std::string obstacle = "'" + peer_name + "' has not confirmed that it stores all of the space";
  if (is_stranded) obstacle += ", and this device may not upload it; add --discard to give it up";
  drops_[replica.name] = {.peer = peer_name,
                          .nonce = context().random.next(),
                          .needs_events = replica.history.is_kept() && !wanted.discards,
                          .is_held = wanted.is_held,
                          .obstacle = std::move(obstacle)};
  replica.is_leaving = true;
  ask_at_ = now();
  return {};
}

void Removals::release_drop(const std::string& space) {
  if (const auto drop = drops_.find(space); drop != drops_.end()) drop->second.is_held = false;
  ask_at_ = now();
}

std::string Removals::cancel_drop(OpenSpace& space) {
  space.replica.is_leaving = false;
  const auto drop = drops_.extract(space.replica.name);
  return drop ? drop.mapped().obstacle : std::string();
}

Result<std::vector<MissingWrites>> Removals::missing_events(const Replica& replica) const {
  if (replica.history.is_kept() && missing_events_) return missing_events_(replica.name);
  std::vector<MissingWrites> all;
  for (const auto& [writer, last] : replica.document().clock_with_retired())
    all.push_back({writer, 1, last});
  return all;
}

Status Removals::check_events(const Replica& replica, std::string_view missing_at_peer) const {
  const auto theirs = decode_missing(missing_at_peer);
  if (!theirs) return make_error(ErrorCode::malformed, "the confirmation cannot be parsed");
  REJOIN_TRY_ASSIGN(auto ours, missing_events(replica));
  if (!has_only_event(replica.document().clock_with_retired(), std::move(ours), *theirs)) return {};
  return make_error(ErrorCode::busy,
                    "the peer has all writes, but lacks events of this node's history; let it keep "
                    "the history of the space, or add --discard to give them up");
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
  const std::optional<DropCheck> check = DropCheck::decode(message.position);
  if (!check) return malformed(peer.name, message.space, "a check of a copy cannot be parsed");
  const auto is_durable = [&](const auto& entry) {
    return replica.is_durable({entry.first, entry.second}, uses_.log.durable());
  };
  if (check->needs_disk && !replica.durable) return;
  if (!std::ranges::all_of(check->writes, is_durable)) return;
  transport::Copy answer{message.space, transport::Copy::Kind::confirmation, message.position};
  if (check->needs_events) {
    const Result<std::vector<MissingWrites>> missing = missing_events(replica);
    if (!missing) return load_failed(message.space, missing.error(), peer.name);
    answer.position += encode_missing(*missing);
  }
  uses_.sender.send(peer, std::move(answer), replica.log.barrier);
}

// A confirmation counts only for the replica as it is now. Writes that were being applied when the
// drop began can have changed it since the check.
void Removals::on_confirmation(const Peer& peer, const transport::Copy& message) {
  OpenSpace* space = uses_.catalog.find(message.space);
  if (space == nullptr) return;
  const Replica& replica = space->replica;
  if (can_return(replica) && message.position == check_for(replica)) {
    remove(*space, false);
    return uses_.catalog.allow_reopening(message.space);
  }
  const auto found = drops_.find(message.space);
  if (found == drops_.end() || !peer.policy.primary || found->second.peer != peer.name) return;
  Drop& drop = found->second;
  const std::string check = check_for(replica, drop.nonce, drop.needs_events);
  if (!message.position.starts_with(check)) return;
  const Status is_safe =
      drop.needs_events ? check_events(replica, message.position.substr(check.size())) : Status();
  if (is_safe) return remove(*space, false);
  drop.obstacle = is_safe.error().message;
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
        hub, transport::Copy{replica.name, transport::Copy::Kind::check, check_for(replica)},
        replica.log.barrier);
  }
}

// ---- Deleting everywhere ----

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
