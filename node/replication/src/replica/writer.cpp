#include "replica/writer.h"

#include <algorithm>

#include "host/hosting.h"
#include "rejoin/crdt/name_mark.h"
#include "replica/schedule.h"

namespace rejoin::node::writer {

namespace {

constexpr Micros same_id_interval = std::chrono::minutes(1);

void log_id(Step& step, HybridTime last_time) {
  if (!step.replica.durable) return;
  step.append_now(SpaceRecord{step.replica.name, step.document.self(), last_time});
  step.raise_barrier();
}

void announce_id(Step& step) {
  step.replica.writer.has_loaded_id = false;
  schedule::announcement(step);
  log_id(step, step.context().clock.last());
}

// Another process has a copy of the store, so all durable spaces leave their rights to it.
void lose_lineage(Step& step, const std::string& reason) {
  replace_id(step, reason, Heir::no);
  if (step.replica.durable) step.effects.cluster.emplace_back(cluster_effect::LineageLost{reason});
}

}  // namespace

ReplicaId draw_id(const Part& node) {
  Random& random = node.context().random;
  const std::uint64_t high = random.next();
  const ReplicaId id = ReplicaId::from_words(high, random.next());
  return node.options().marks_replica_ids ? with_name_mark(id, node.options().name) : id;
}

void on_create(Step& step) { log_id(step, {}); }

void on_load(Step& step) {
  Replica::Writer& state = step.replica.writer;
  state.has_loaded_id = state.awaits_rights = state.in_doubt = true;
}

bool needs_new_id(const Step& step) {
  return step.replica.writer.has_loaded_id && step.options().confirm_replica_ids;
}

void prepare_write(Step& step) {
  if (!needs_new_id(step)) return;
  become_successor(step.document, step.document.self().successor(step.context().random.next()));
  announce_id(step);
}

void replace_id(Step& step, const std::string& reason, Heir heir) {
  Replica::Writer& state = step.replica.writer;
  const ReplicaId old = step.document.self();
  const ReplicaId id =
      heir == Heir::yes ? old.successor(step.context().random.next()) : draw_id(step);
  step.document.become(id);
  announce_id(step);
  state.awaits_rights = state.in_doubt = heir == Heir::yes;
  state.confirmed_by.clear();
  step.effects.cluster.emplace_back(cluster_effect::ReviewWriter{});
  if (!step.is_counted()) return;
  ++step.counters().replica_ids_replaced;
  step.notice(
      Notice::Kind::replica_id_changed, step.replica.name, "",
      "now writing as " + id.short_name() + " instead of " + old.short_name() + ": " + reason);
}

bool accepts_claim(Step& step, const Peer& peer, Sequence claimed, bool is_shown) {
  const ReplicaId self = step.document.self();
  if (claimed <= step.document.seen(self)) return true;
  const bool is_fresh = !step.replica.writer.has_loaded_id;
  // Only a copy of this process's disk can have written under an id that this process generated.
  if (is_fresh && !(is_shown && peer.policy.trusted)) {
    step.malformed(peer, "it claims to have writes that this node never made (" +
                             std::to_string(claimed) + " of " + self.short_name() + ")");
    return false;
  }
  const std::string reason = "'" + peer.name + "' has writes under the old id up to " +
                             std::to_string(claimed) + ", but this node has them only up to " +
                             std::to_string(step.document.seen(self));
  is_fresh ? lose_lineage(step, reason) : replace_id(step, reason, Heir::yes);
  return true;
}

// The disk may have been copied without the node identity that would reveal it.
bool yield_id(Step& step, const Peer& peer) {
  if (peer.policy.dependent || !step.limit(peer, "same id ", same_id_interval)) return false;
  lose_lineage(step, "'" + peer.name +
                         "' also writes under the old id or a successor of it; one of the two "
                         "nodes uses a copy of the other's data directory");
  return true;
}

void confirm(Step& step, const Peer& peer, const Clock& durable) {
  if (!peer.policy.trusted) return;
  if (step.replica.kind == Replica::Kind::members) {
    step.effects.cluster.emplace_back(cluster_effect::ClaimsConfirmed{peer.slot, durable});
  }
  Replica::Writer& state = step.replica.writer;
  if (state.awaits_rights && state.confirmed_by.insert(peer.name).second) {
    step.effects.cluster.emplace_back(cluster_effect::ReviewWriter{});
  }
}

Micros confirmed_at(const Step& step, const std::set<std::string>& confirmed_by, Micros since) {
  const CoreOptions& options = step.options();
  if (!options.confirm_replica_ids) return Micros{0};
  if (step.is_device()) {  // it reaches one hub at a time
    const bool is_shared = step.own_grant().permissions.may_read(step.replica.name);
    return is_shared && confirmed_by.empty() ? never : Micros{0};
  }
  if (step.holders.has_overlay() && !step.holders.is_known()) return never;  // not read yet
  Micros latest{0};
  for (const std::string& member : step.holders.witnesses()) {
    if (member == options.name || confirmed_by.contains(member)) continue;
    const Peer* peer = step.node.peers.find(member);
    if (peer && step.replica.is_absent_at(*peer)) continue;
    if ((peer && peer->alive) || step.node.peers.awaits_upgrade(member))
      return step.now() + std::max(options.forget_after, options.peer_timeout);
    const Micros silent_since = step.now() - step.node.peers.silent_for(peer);
    latest = std::max(latest, std::max(silent_since, since) + options.forget_after);
  }
  return latest;
}

Micros review(Step& step, bool has_won_claim) {
  Replica::Writer& state = step.replica.writer;
  const Micros safe_at = confirmed_at(step, state.confirmed_by, {});
  const bool is_confirmed = safe_at <= step.now();
  const bool inherits =
      is_confirmed && has_won_claim && !step.node.restore.delays(step.replica.name);
  // Without rights, doubt never returns: a clone's writes would make the original give up its id.
  state.in_doubt = may_hold_rights(step.document) ? !inherits : state.in_doubt && !is_confirmed;
  if (inherits) {
    state.awaits_rights = false;
    state.confirmed_by.clear();
    step.document.inherit();
    step.effects.has_progressed = true;
  }
  return is_confirmed ? never : safe_at;
}

bool keeps_rights(const Replica& replica) {
  return !replica.writer.has_loaded_id || !replica.writer.awaits_rights ||
         !may_hold_rights(replica.document());
}

}  // namespace rejoin::node::writer
