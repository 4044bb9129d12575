#include "catalog/driver.h"

#include <algorithm>

#include "replica/machine.h"
#include "replica/ownership.h"

namespace rejoin::node {

namespace {
// The most recently written spaces keep their events, so that these can be relayed.
constexpr std::size_t spaces_with_spared_events = 4;
}  // namespace

void Driver::run_when_free(OpenSpace& space, DeferredInput::Function input, const Peer& peer) {
  if (space.replica.take_or_defer()) return run(space, input, peer);
  const DeferredInput deferred{input, peer.slot, peer.epoch};
  std::vector<DeferredInput>& inputs = space.loan->inputs;
  if (std::ranges::find(inputs, deferred) == inputs.end()) inputs.push_back(deferred);
}

void Driver::run_deferred(OpenSpace& space) {
  for (const DeferredInput& input : std::exchange(space.loan->inputs, {})) {
    const Peer& peer = uses_.peers.at(input.peer);
    if (peer.epoch == input.epoch) run(space, input.function, peer);
  }
}

std::uint64_t Driver::ownership_version() const {
  return ownership::version(*this, view_, uses_.all_members);
}

bool Driver::is_owned(const OpenSpace& space) const {
  return space.replica.ownership.held_in == ownership_version();
}

void Driver::finish(OpenSpace& space, Step& step) {
  machine::finish(step);
  const Replica& replica = space.replica;
  Effects& effects = step.effects;
  PeerTable& peers = uses_.peers;
  apply_to_log(space, effects);
  for (LinkEffect& effect : effects.links) apply_to_link(replica, effect);
  for (Effects::Message& message : effects.messages) {
    uses_.sender.send(peers.at(message.peer), std::move(message.body), message.barrier, replica.id);
  }
  for (cluster_effect::Any& effect : effects.cluster)
    pending_.emplace_back(replica.id, std::move(effect));
  for (ReadAhead& ahead : step.reads) {
    const Peer* const peer = std::exchange(ahead.peer, nullptr);
    Read& read = reads_.emplace_back(Read{replica.id, std::move(ahead)});
    if (peer == nullptr) continue;
    read.peer = peer->slot;
    read.epoch = peer->epoch;
    read.staleness_version = step.progress(*peer).staleness.version;
  }

  if (effects.has_new_clock && uses_.catalog.invalidate_summary(space)) {
    for (const Peer& peer : step.audience()) {
      if (replica.is_shared_with(peer)) peers.wake(peer);
    }
  }
  if (replica.kind == Replica::Kind::members && effects.has_progressed) {
    for (const Peer& peer : peers.all()) note_member_list_at(peer);
  }
  if (effects.has_new_state) {
    space.note_use();
    space.use.changed_at = now();
  }
  bound_recent_events(space, effects.has_new_state);
  uses_.agenda.update(space, effects);
}

void Driver::apply_to_log(OpenSpace& space, Effects& effects) {
  const Replica& replica = space.replica;
  BatchQueue& log = uses_.log;
  for (Record& record : effects.records) log.add(std::move(record));
  if (effects.joins_batch || !effects.records.empty()) {
    log.note_work(effects.record_bytes > 0 ? dirty_cell_bytes(replica.document()) : 0);
    // No message reveals a write to local_space.
    if (replica.log.barrier == log.next() && replica.kind != Replica::Kind::local)
      log.raise_barrier();
  }
  if (effects.is_urgent) log.close_window();
  if (space.log.bytes != replica.log.bytes)
    uses_.catalog.logs.set(replica.id, space.log, replica.log.bytes);
}

void Driver::apply_to_link(const Replica& replica, LinkEffect& effect) {
  using enum LinkEffect::Kind;
  PeerTable& peers = uses_.peers;
  Peer& peer = peers.edit(peers.at(effect.peer));
  Peer::Sync& sync = peer.sync;
  switch (effect.kind) {
    case round_trip:
      return peer.round_trip.sample(effect.time);
    case wake:
      return peers.wake(peer);
    case sync_by:
      return peers.sync_by(peer, effect.time);
    case defer_round:
      return peers.defer_round(peer);
    case out_of_sync:
      return sync.unsynced.push_back(replica.id);
    case in_sync:
      return sync.reports.remove(replica.id);
    case absent:
      sync.absent.push_back(replica.id);
      return note_member_list_at(peer);
    case present:
      std::erase(sync.absent, replica.id);
      return;
    case events_skipped:
      peer.flow.has_skipped = true;
      return;
    case events_obsolete:
      return peer.flow.out.drop(Flow::events_of(replica.id));
    case needs_slot:
      sync.reports.blocked.spaces.insert(replica.id);
      return;
    case sends:
      return uses_.slots.add_outgoing({replica.id, peer.slot});
    case receives:
      return uses_.slots.add_incoming({replica.id, peer.slot});
    case flaw:
      return peers.note_flaw(peer, std::move(effect.text));
    case denial:
      return peers.deny(peer, effect.text);
  }
}

void Driver::note_member_list_at(const Peer& peer) {
  const OpenSpace* members = uses_.catalog.member_list();
  if (members == nullptr || peer.sync.absent.empty()) return;
  const Progress* progress = members->replica.find(peer);
  uses_.peers.edit(peer).sync.has_member_list =
      progress && progress->has(members->replica.document().clock());
}

// Beyond twice `recent_bytes_max` in total, the least recently written spaces lose their events.
void Driver::bound_recent_events(OpenSpace& space, bool has_written) {
  ByteLedger& ledger = uses_.catalog.recent;
  if (!has_written && space.recent.bytes == space.replica.recent.bytes()) return;
  ledger.set(space.replica.id, space.recent, space.replica.recent.bytes(), has_written);
  while (ledger.total() / 2 > options().recent_bytes_max &&
         ledger.oldest_first().size() > spaces_with_spared_events) {
    OpenSpace& oldest = *uses_.catalog.find(ledger.oldest_first().front());
    oldest.replica.recent.drop_oldest();
    ledger.set(oldest.replica.id, oldest.recent, oldest.replica.recent.bytes());
  }
}

}  // namespace rejoin::node
