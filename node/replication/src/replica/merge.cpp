#include "replica/merge.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "host/hosting.h"
#include "host/paging.h"
#include "host/rebase.h"
#include "replica/commits.h"
#include "replica/copies.h"
#include "replica/currency.h"
#include "replica/events.h"
#include "replica/reconciliation.h"
#include "replica/reports.h"
#include "replica/retired_ids.h"
#include "replica/staleness.h"
#include "replica/writer.h"

namespace rejoin::node::merge {

namespace {

constexpr int attempts_max = 3;  // if reading from the disk fails

// `join` is Document::join() or its equivalent in a rebase. Returns whether the delta was applied.
bool join_with(Step& step, const Peer& peer, const Delta& delta, std::size_t bytes,
               const std::function<Result<Applied>()>& join) {
  const Clock before = step.document.clock_with_retired();
  const bool is_aligned = !delta.retired.empty() || retired_ids::align_with(step, delta);
  const Result<Applied> joined = is_aligned ? join() : Applied::missing;
  if (!joined.ok()) {
    if (!copies::handle_load_error(step, peer, joined.error()))
      step.malformed(peer, joined.error().message);
  } else if (*joined == Applied::missing) {
    reports::ask_again(step, peer);
  } else if (*joined == Applied::duplicate) {
    step.progress(peer).learn(delta.clock, step.document);
  } else {
    note_joined(step, peer, delta, bytes, before);
  }
  return joined.ok() && *joined == Applied::applied;
}

// A late delta is not joined. Aligning with it would restore the ids that were retired since.
bool has_nothing_new(Step& step, const Peer& peer, const Delta& delta) {
  if (!delta.retired.empty()) return false;
  const auto seen = step.document.seen_there(delta.clock, delta.retired_hash);
  if (!seen || !step.document.includes(seen->clock)) return false;
  if (!seen->lacks_retired) step.progress(peer).learn(seen->clock, step.document);
  return true;
}

// ---- Rebasing ----

bool is_failed_read(const Result<Applied>& joined) {
  return !joined && joined.error().code == ErrorCode::io;
}

void rebase_on(Step& step, const Peer& peer, const Delta& upstream, std::size_t bytes) {
  const Clock unsent = step.document.clock().beyond(upstream.clock);
  Rebase rebase(step.document, upstream, removed_min(step));
  if (!may_rebase(step, peer, rebase)) return;
  bool has_joined = false;
  const Status merged = catch_load_error([&] {
    join_with(step, peer, upstream, bytes, [&] {
      Result<Applied> joined = rebase.join();
      for (int attempt = 1; attempt < attempts_max && is_failed_read(joined); ++attempt) {
        step.load_failed(step.replica.name, joined.error(), peer.name);
        joined = rebase.join();
      }
      has_joined = joined && *joined == Applied::applied;
      return joined;
    });
  });
  if (!merged) step.load_failed(step.replica.name, merged.error(), peer.name);
  if (has_joined) end_rebase(step, peer, rebase, unsent);
}

// Whether the unsent writes are too many for a rebase in memory.
bool has_large_backlog(const Step& step, const Delta& upstream) {
  const std::size_t limit = step.options().delta_bytes_max;
  std::size_t bytes = 0;
  if (!is_paged(step.document) || total_bytes(step.document) <= limit) return false;
  Clock known = upstream.clock;
  known.meet(step.document.clock());
  (void)catch_load_error([&] { bytes = backlog_bytes(step.document, known, limit); });
  return bytes > limit;
}

}  // namespace

void note_joined(Step& step, const Peer& peer, const Delta& delta, std::size_t bytes,
                 const Clock& before) {
  Replica& replica = step.replica;
  Progress& progress = step.progress(peer);
  if (!delta.retired.empty()) retired_ids::note_retired(step, {});
  progress.learn(delta.clock, step.document);
  ++step.counters().deltas_joined;
  for (const Clock* brought : {&delta.clock, &delta.retired}) {
    for (const auto& [writer, sequence] : *brought) {
      if (sequence > before.get(writer)) replica.recent.forget(writer);
    }
  }
  if (replica.durable) {
    // A checkpoint in the same batch replaces the record, so a large one is not even encoded.
    const bool is_replaced = !delta.parts.empty() && bytes >= step.options().checkpoint_log_bytes &&
                             !replica.history.is_kept();
    if (is_replaced) step.checkpoint();
    step.append(RecordKind::delta, is_replaced ? std::string() : delta.encoded());
    if (!delta.retired.empty()) step.raise_retired_barrier();
  }
  progress.acks.is_wanted = true;
  step.effects.needs_flush |= !replica.durable;
  step.note_state();
  events::apply_waiting(step);
  // What came as a delta cannot be relayed as events.
  for (const Peer& other : step.audience()) {
    if (!other.alive || other.slot == peer.slot) continue;
    step.tell_link(other, LinkEffect::Kind::sync_by, step.now() + step.options().relay_delay);
  }
}

// With a margin for the removals during the upload.
std::size_t removed_min(const Step& step) { return step.options().compact_after_removals / 2; }

bool may_rebase(Step& step, const Peer& peer, const Rebase& rebase) {
  // A state that lacks some of these arrived late. A rebase on it would treat them as unsent.
  Clock shared = step.document.clock();
  shared.meet(step.progress(peer).applied());
  if (rebase.is_possible() && rebase.upstream_clock().includes(shared)) return true;
  reports::ask_again(step, peer);
  return false;
}

void end_rebase(Step& step, const Peer& peer, Rebase& rebase, const Clock& unsent) {
  Replica& replica = step.replica;
  Result<std::size_t> held = std::size_t{0};
  const auto restore = [&](Transaction& transaction) {
    return Status(held = rebase.restore(transaction, step.options().name));
  };
  for (int failures = 0; failures < attempts_max && !rebase.is_restored();) {
    const Status done = commits::commit(step, "rejoin.rebase", "restores offline writes", restore);
    if (!done) step.load_failed(replica.name, done.error(), peer.name);
    failures = done ? 0 : failures + 1;
  }
  // Peers must get the result as cells, and a restart must not replay the delta as a plain join.
  for (const auto& [writer, last] : unsent) replica.recent.forget(writer);
  replica.recent.forget(step.document.self());
  replica.push.withheld = step.document.clock();
  step.checkpoint();
  if (held) step.counters().writes_held += *held;
  currency::on_rebased(step, peer);
}

namespace {

void on_delta(Step& step, const Peer& peer, const std::shared_ptr<Delta>& delta, std::size_t size) {
  if (step.replica.is_frozen()) return;
  const ReplicaId self = step.document.self();
  if (!writer::accepts_claim(step, peer,
                             std::max(delta->clock.get(self), delta->retired.get(self))))
    return;
  if (!peer.policy.trusted && unpacked_bytes(*delta) > peer.policy.permissions.space_bytes_max) {
    return step.tell_link(peer, LinkEffect::Kind::denial, {},
                          "a state of '" + step.replica.name + "' beyond space_bytes_max");
  }
  const bool rebases = staleness::wants_rebase(step, peer) && delta->scope != Delta::Scope::since;
  if (!rebases && (!staleness::is_level(step, peer) || has_nothing_new(step, peer, *delta))) return;
  if (rebases && has_large_backlog(step, *delta) && copies::request(step, peer)) return;
  const auto read = [delta](const Document& document) { read_ahead_of_join(document, *delta); };
  const auto resume = [delta, size](Step& later, const Peer* from, bool /*has_slot*/) {
    on_delta(later, *from, delta, size);
  };
  // The cells of a reconciliation are in memory already.
  if (has_evicted(step.document) && delta->scope != Delta::Scope::cells &&
      step.reads_first({ReadAhead::Purpose::join, &peer, read, resume})) {
    return;
  }
  Room& room = step.context().room;
  if (!room.take(step.replica.name, *delta)) {
    if (!room.is_exhausted()) copies::request(step, peer);
    return;
  }
  if (delta->scope == Delta::Scope::cells && !reconciliation::complete(step, peer, *delta)) {
    return reports::ask_again(step, peer);
  }
  if (rebases && !step.is_read_only()) return rebase_on(step, peer, *delta, size);
  // A read-only replica could not send what a rebase writes.
  join(step, peer, *delta, size);
  if (rebases && step.document.includes(delta->clock)) currency::on_rebased(step, peer);
}

}  // namespace

void on_transfer(Step& step, const Peer& peer, std::string bytes) {
  if (bytes.starts_with(copies::page_format)) return copies::on_page(step, peer, bytes);
  if (step.replica.is_frozen()) return;
  if (peer.policy.trusted) step.replica.catch_up.asked_until = step.now();  // the next peer's turn
  const std::size_t size = bytes.size();
  Result<Delta> delta = Delta::decode(std::move(bytes));
  if (!delta.ok()) return step.malformed(peer, delta.error().message);
  on_delta(step, peer, std::make_shared<Delta>(*std::move(delta)), size);
}

void join(Step& step, const Peer& peer, const Delta& delta, std::size_t bytes) {
  join_with(step, peer, delta, bytes, [&] { return step.document.join(delta); });
}

}  // namespace rejoin::node::merge
