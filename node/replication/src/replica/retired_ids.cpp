#include "replica/retired_ids.h"

#include <utility>

#include "replica/schedule.h"

namespace rejoin::node::retired_ids {

namespace {

void restore(Step& step, const Clock& ids) {
  if (ids.empty()) return;
  for (const auto& [id, last] : ids) {
    step.document.restore(id);
    note_restored(step, {id, last});
  }
  step.append(RecordKind::restored, ids.encoded());
  // What the peers store of these ids is unknown until the next equal summary.
  for (const Peer& peer : step.audience()) step.doubt(peer);
  step.note_clock();
}

}  // namespace

std::optional<Report> interpret(Step& step, const transport::ClockReport& message, bool may_send) {
  const Document& document = step.document;
  if (!document.seen_there(message.applied, message.retired)) return std::nullopt;
  Clock written_again;
  for (const auto& [id, sequence] : message.applied) {
    const Sequence last = document.retired().get(id);
    if (last != 0 && sequence > last) written_again.set(id, last);
  }
  if (may_send) restore(step, written_again);
  const auto seen = document.seen_there(message.applied, message.retired);
  if (!seen) return std::nullopt;
  Clock durable = message.durable;
  for (const auto& [id, last] : seen->clock) {
    if (message.applied.get(id) == 0) durable.set(id, last);
  }
  for (const auto& [id, sequence] : message.applied) {
    const Sequence last = document.retired().get(id);
    if (last == 0) continue;
    if (message.durable.get(id) < last)
      return Report{seen->clock, std::nullopt, seen->lacks_retired};
    durable.set(id, 0);
  }
  return Report{seen->clock, std::move(durable), seen->lacks_retired};
}

void retire(Step& step, const Clock& ids) {
  if (ids.empty()) return;
  step.replica.garbage.retire_at = never;
  for (const auto& [id, last] : ids) step.document.retire(id);
  step.counters().ids_retired += ids.size();
  step.append(RecordKind::retired, ids.encoded());
  note_retired(step, ids);
}

void follow(Step& step, const Clock& named, const Clock& interpreted) {
  // Retiring an id collects its tombstones. The peer had every write that is concurrent with those
  // removals, and so must this replica.
  const bool caught_up = step.document.clock().includes(interpreted);
  if (!caught_up) return;
  Clock ids;
  for (const auto& [id, last] : interpreted) {
    if (named.get(id) != 0 || step.document.clock().get(id) != last) continue;
    if (step.replica.durable_clock().get(id) == last) ids.set(id, last);
  }
  retire(step, ids);
}

bool align_with(Step& step, const Delta& delta) {
  const Document& document = step.document;
  if (delta.retired_hash == StateHash{} || delta.retired_hash == document.retired_hash())
    return true;
  const auto seen = document.seen_there(delta.clock, delta.retired_hash);
  if (!seen || !document.includes(delta.base)) return false;
  Clock named;
  for (const auto& [id, sequence] : delta.clock) named.set(id, document.retired().get(id));
  restore(step, named);
  Clock omitted;
  for (const auto& [id, last] : seen->clock) {
    if (delta.clock.get(id) == 0) omitted.set(id, last);
  }
  const bool is_durable = step.replica.durable_clock().includes(omitted);
  retire(step, omitted);
  if (!is_durable) step.raise_retired_barrier();
  return delta.retired_hash == document.retired_hash();
}

void note_retired(Step& step, const Clock& ids) {
  Replica& replica = step.replica;
  const auto omit = [&](Clock& clock) { clock = replica.without_retired(std::move(clock)); };
  for (const Peer& peer : step.audience()) {
    Progress* progress = replica.find(peer);
    if (progress == nullptr) continue;
    // Its clocks would otherwise count the omitted writes as stored there.
    const bool stores_all = !ids.empty() && progress->durable().includes(ids);
    if (!stores_all) {
      step.advance(peer, Progress::Input::retirement);
      progress->has_stored = false;
      progress->stored = Clock{};
    }
    progress->for_each_clock([&](KeptClock& kept) {
      if (!kept.empty()) kept.change(omit);
    });
    for (const auto& [id, last] : ids) {
      progress->relay.eager_until.erase(id);
      progress->relay.lazy.erase(id);
      progress->relay.to_prune.erase(id);
    }
  }
  Replica::Garbage& garbage = replica.garbage;
  for (Clock* clock : {&replica.log.durable, &garbage.seen_by_all, &garbage.seen_by_present,
                       &garbage.mark, &replica.round.entered.clock}) {
    omit(*clock);
  }
  if (replica.log.in_flight) omit(*replica.log.in_flight);
  if (replica.round.result) omit(replica.round.result->clock);
  garbage.stable.for_each_clock(omit);
  for (const auto& [id, last] : ids) replica.recent.leave_out(id);
  step.note_clock();
  schedule::announcement(step);
}

void note_restored(Step& step, const Dot& last) {
  if (last.sequence == 0) return;
  for (const Peer& peer : step.audience()) {
    if (Progress* progress = step.replica.find(peer)) progress->note_restored(last);
  }
}

}  // namespace rejoin::node::retired_ids
