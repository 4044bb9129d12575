#include "replica/machine.h"

#include <algorithm>
#include <utility>

#include "host/hosting.h"
#include "replica/adoption.h"
#include "replica/catch_up.h"
#include "replica/collection.h"
#include "replica/copies.h"
#include "replica/currency.h"
#include "replica/debts.h"
#include "replica/events.h"
#include "replica/expired_entries.h"
#include "replica/expiry.h"
#include "replica/held_count.h"
#include "replica/merge.h"
#include "replica/merge_notes.h"
#include "replica/ownership.h"
#include "replica/patching.h"
#include "replica/peer_reports.h"
#include "replica/push.h"
#include "replica/reconciliation.h"
#include "replica/repair.h"
#include "replica/reports.h"
#include "replica/rounds.h"
#include "replica/schedule.h"
#include "replica/transfers.h"
#include "replica/writer.h"

namespace rejoin::node::machine {

namespace {

Micros tick_peer(Step& step, const Peer& peer) {
  Progress& progress = step.progress(peer);
  Micros next = never;
  if (progress.reconciliation.outgoing || progress.reconciliation.incoming)
    next = reconciliation::tick(step, peer);
  if (progress.transfer.outgoing || progress.transfer.incoming)
    next = std::min(next, transfers::tick(step, peer));
  if (!step.replica.reaches(peer)) {
    progress.acks.due_at = progress.reports.gap_due = never;
    progress.reports.is_queued = false;
    return next;
  }
  next = std::min(next, push::tick(step, peer));
  return std::min(next, reports::tick(step, peer));
}

}  // namespace

void on_load(Step& step, StoredSpace& stored) {
  Replica& replica = step.replica;
  replica.history = stored.history;
  replica.log.durable = step.document.clock();
  replica.log.bytes = stored.log_bytes;
  for (EventPtr& event : stored.recent)
    replica.recent.add(std::move(event), 0, RecentEvents::from_here, step.now());
  replica.recent.keep_only(step.document.clock());
  if (auto patched = std::dynamic_pointer_cast<PatchedCells>(stored.cells)) {
    replica.copy.patch = Replica::Patch{.cells = std::move(patched), .is_committed = true};
    step.wake_by(step.now());
  }
  if (replica.kind == Replica::Kind::local) return;  // no other node ever sees its dots
  for (const Peer& peer : step.node.peers.all()) {
    if (peer.incarnation != 0) on_new_process(replica, peer);
  }
  writer::on_load(step);
  ownership::on_load(step);
  step.note_state();
  if (step.node.peers.all().empty()) schedule::retirement(step);
}

// ---- Messages ----

void on_report(Step& step, const Peer& peer, const transport::ClockReport& message, bool has_slot) {
  step.advance(peer, Progress::Input::contact);
  peer_reports::on_report(step, peer, message, has_slot);
}

void on_events(Step& step, const Peer& peer, const transport::Events& message) {
  on_held_events(step, peer, message);
  tick(step);
}

void on_held_events(Step& step, const Peer& peer, const transport::Events& message) {
  step.advance(peer, Progress::Input::contact);
  events::on_message(step, peer, message);
}

void on_chunk(Step& step, const Peer& peer, transport::Chunk& message, bool may_buffer) {
  step.advance(peer, Progress::Input::contact);
  transfers::Received received = transfers::on_chunk(step, peer, message, may_buffer);
  if (received.is_too_large && !step.context().room.is_exhausted()) copies::request(step, peer);
  if (received.bytes && !repair::takes_transfer(step, peer, *received.bytes))
    merge::on_transfer(step, peer, std::move(*received.bytes));
  tick(step);
}

void on_state_request(Step& step, const Peer& peer, bool has_slot) {
  step.progress(peer).reconciliation.outgoing.reset();  // a repair does not answer it
  catch_up::send_state(step, peer, {}, has_slot);
  tick(step);
}

void on_sketch(Step& step, const Peer& peer, const transport::Sketch& message) {
  step.advance(peer, Progress::Input::contact);
  reconciliation::on_sketch(step, peer, message);
  tick(step);
}

// ---- Peers and members ----

void on_new_process(Replica& replica, const Peer& peer) {
  Progress& progress = replica.progress(peer);
  // The member list has no sequences, and a newcomer's entry must spread as an event.
  if (replica.kind != Replica::Kind::members) progress.expect_takeover(replica.durable_clock());
}

void on_peer_up(Step& step, const Peer& peer) {
  if (!peer.alive) return;  // the input was deferred
  reports::on_peer_up(step, peer);
  currency::on_peer_up(step, peer);
  ownership::on_peer_up(step);
  if (peer.policy.trusted) rounds::on_contact(step, peer);
  if (OutgoingTransfer* transfer = step.progress(peer).transfer.outgoing.get()) {
    transfer->chunks.resume();
    step.wake_by(step.now());
  }
}

void on_epoch_end(Replica& replica, const Peer& peer, CoreCounters& counters) {
  const Progress* progress = replica.find(peer);
  if (progress && (progress->is_sending() || progress->transfer.incoming))
    ++counters.transfers_abandoned;
  replica.forget(peer);
}

void on_members_changed(Step& step, const std::vector<std::string>& before) {
  rounds::on_members_changed(step, before);
  schedule::collection(step);
  schedule::retirement(step);
  if (step.replica.writer.awaits_rights)
    step.effects.cluster.emplace_back(cluster_effect::ReviewWriter{});
}

// ---- Time ----

void tick(Step& step) {
  Replica& replica = step.replica;
  Micros next = reports::expire_waiting_events(step);
  if (replica.copy.incoming || replica.copy.shortage) copies::check_disk(step);
  if (replica.copy.is_folding()) {
    next = std::min(next, patching::fold(step));
  } else if (replica.repair) {
    next = std::min(next, repair::tick(step));
  } else if (replica.copy.incoming) {
    adoption::tick(step);
  }
  if (replica.copy.incoming || !replica.copy.repair_from.empty())
    next = std::min(next, copies::tick(step));
  if (replica.ownership.review_at <= step.now()) ownership::review(step);
  if (replica.expiry.collect_at <= step.now()) expired_entries::visit(step);
  rounds::tick(step);
  held_count::tick(step);
  debts::tick(step);
  merge_notes::tick(step);
  next = std::min(next, collection::tick(step));
  for (const Peer& peer : step.audience()) {
    if (!step.node.peers.is_vacant(peer)) next = std::min(next, tick_peer(step, peer));
  }
  replica.deadline =
      std::min({next, replica.round.due, replica.expiry.collect_at, replica.count_held_at,
                replica.review_debts_at, replica.hold_orphans_at, replica.ownership.review_at});
  REJOIN_ASSERT(replica.deadline > step.now());
}

void finish(Step& step) {
  const Replica& replica = step.replica;
  Effects& effects = step.effects;
  if (!effects.has_new_clock) return;
  // A new write may depend on an id that only waited for that.
  if (step.document.clock().size() > step.holders.roster().names.size()) schedule::retirement(step);
  const bool may_get_no_report = step.node.peers.connected_since == never ||
                                 replica.round.was_absent || step.holders.is_alone();
  if (may_get_no_report) schedule::collection(step);
  if (!effects.has_new_state) return;

  expiry::on_change(step);
  held_count::on_change(step);
  debts::on_change(step);
  merge_notes::on_change(step);
  ownership::on_change(step);
  if (replica.kind == Replica::Kind::members)
    effects.cluster.emplace_back(cluster_effect::MembersChanged{});
  if (replica.kind == Replica::Kind::devices)
    effects.cluster.emplace_back(cluster_effect::DevicesChanged{});
  // The space may have received its first bounded counter.
  if (replica.writer.awaits_rights && !replica.writer.in_doubt && may_hold_rights(step.document)) {
    effects.cluster.emplace_back(cluster_effect::ReviewWriter{});
  }
}

}  // namespace rejoin::node::machine
