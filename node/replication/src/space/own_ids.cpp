#include "space/own_ids.h"

#include <algorithm>

#include "changes.h"
#include "garbage/retirement.h"
#include "peers/visibility.h"
#include "rejoin/crdt/hosting.h"
#include "rejoin/crdt/name_mark.h"
#include "space/log.h"
#include "space/spaces.h"
#include "space/succession.h"

namespace rejoin::node {

namespace {
constexpr Micros same_id_interval = std::chrono::minutes(1);
}  // namespace

ReplicaId OwnIds::draw() {
  const std::uint64_t high = context_.random.next();
  const ReplicaId id = ReplicaId::from_words(high, context_.random.next());
  return options().marks_replica_ids ? with_name_mark(id, options().name) : id;
}

void OwnIds::announce(SpaceReplica& space) {
  spaces_[space].has_loaded_id = false;
  uses_.retirement.tell_all(space);
  if (!space.durable) return;
  uses_.log.add(space, SpaceRecord{space.name, space.document.self(), context_.clock.last()});
}

void OwnIds::replace(SpaceReplica& space, const std::string& reason, Heir heir) {
  State& state = spaces_[space];
  const ReplicaId old = space.document.self();
  const ReplicaId id = heir == Heir::yes ? old.successor(context_.random.next()) : draw();
  space.document.become(id);
  announce(space);
  state.awaits_rights = state.in_doubt = heir == Heir::yes;
  state.confirmed_by.clear();
  review_soon();
  if (!uses_.visibility.is_counted(space)) return;
  ++counters().replica_ids_replaced;
  notice(Notice::Kind::replica_id_changed, space.name, "",
         "now writing as " + id.short_name() + " instead of " + old.short_name() + ": " + reason);
}

void OwnIds::start_new_lineage(const std::string& reason) {
  for (const auto& space : uses_.spaces.all()) {
    if (space->durable && space->name != local_space) replace(*space, reason, Heir::no);
  }
  uses_.succession.start();
}

void OwnIds::was_loaded(SpaceReplica& space) {
  if (space.name == local_space) return;  // no other node ever sees its dots
  State& state = spaces_[space];
  state.has_loaded_id = state.awaits_rights = state.in_doubt = true;
}

void OwnIds::make_ready(SpaceReplica& space) {
  if (!spaces_[space].has_loaded_id || !options().confirm_replica_ids) return;
  become_successor(space.document, space.document.self().successor(context_.random.next()));
  announce(space);
}

bool OwnIds::allows(SpaceReplica& space, const Peer& peer, Sequence claimed, bool is_shown) {
  const ReplicaId self = space.document.self();
  if (claimed <= space.document.seen(self)) return true;
  const bool is_fresh = !spaces_[space].has_loaded_id;
  // A device must not make this node give up the ids of other spaces.
  if (is_fresh && (!is_shown || peer.is_device)) {
    // Nobody can have seen what we never wrote, unless somebody runs on a copy of this disk.
    context_.malformed(peer.name, space.name,
                       "it claims to have writes that this node never made (" +
                           std::to_string(claimed) + " of " + self.short_name() + ")");
    return false;
  }
  const std::string reason = "'" + peer.name + "' has writes under the old id up to " +
                             std::to_string(claimed) + ", but this node has them only up to " +
                             std::to_string(space.document.seen(self));
  // Another process that writes under an id that was generated here has a copy of the store.
  if (is_fresh && space.durable) {
    start_new_lineage(reason);
  } else {
    replace(space, reason, is_fresh ? Heir::no : Heir::yes);
  }
  return true;
}

// The disk may have been copied without what tells it from others.
bool OwnIds::give_up(SpaceReplica& space, const Peer& peer) {
  if (peer.is_device && !is_device()) return false;
  if (!limit(peer, "same id " + space.name, same_id_interval)) return false;
  const std::string reason = "'" + peer.name +
                             "' also writes under the old id or a successor of it; one of the two "
                             "nodes uses a copy of the other's data directory";
  space.durable ? start_new_lineage(reason) : replace(space, reason, Heir::no);
  return true;
}

void OwnIds::confirm(SpaceReplica& space, const Peer& peer, const Clock& durable) {
  if (peer.is_device) return;
  if (space.name == members_space) uses_.succession.confirm(peer, durable);
  State& state = spaces_[space];
  if (state.awaits_rights && state.confirmed_by.insert(peer.name).second) review(space);
}

void OwnIds::withdraw_confirmation(const SpaceReplica& space, const Peer& peer) {
  spaces_[space].confirmed_by.erase(peer.name);
}

void OwnIds::review(SpaceReplica& space) {
  State& state = spaces_[space];
  if (!state.awaits_rights) return;
  const Micros confirmed_at = uses_.succession.all_confirm_at(space, state.confirmed_by, {});
  const bool has_rights = may_hold_rights(space.document);
  if (has_rights) uses_.succession.request();
  const bool is_confirmed = confirmed_at <= now();
  if (!is_confirmed) review_at_ = std::min(review_at_, confirmed_at);
  const bool inherits = is_confirmed && uses_.succession.is_granted();
  // Without rights, doubt never returns: a clone's writes would make the original give up its id.
  state.in_doubt = has_rights ? !inherits : state.in_doubt && !is_confirmed;
  if (!inherits) return;
  state.awaits_rights = false;
  state.confirmed_by.clear();
  space.document.inherit();
  uses_.changes.progressed(space);
}

// The space may have received its first bounded counter.
void OwnIds::changed(const SpaceReplica& space) {
  const State& state = spaces_[space];
  if (state.awaits_rights && !state.in_doubt && may_hold_rights(space.document)) review_soon();
}

void OwnIds::tick() {
  if (review_at_ > now()) return;
  review_at_ = never;
  for (const auto& space : uses_.spaces.all()) review(*space);
}

bool OwnIds::are_all_certain() const {
  return std::ranges::none_of(uses_.spaces.all(),
                              [&](const auto& space) { return spaces_[*space].in_doubt; });
}

bool OwnIds::keeps(const SpaceReplica& space) const {
  const State& state = spaces_[space];
  return !state.has_loaded_id || !state.awaits_rights || !may_hold_rights(space.document);
}

}  // namespace rejoin::node
