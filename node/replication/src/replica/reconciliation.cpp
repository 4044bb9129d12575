#include "replica/reconciliation.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include "replica/copies.h"
#include "replica/reports.h"
#include "replica/staleness.h"
#include "replica/transfers.h"
#include "replica/writer.h"

namespace rejoin::node::reconciliation {

namespace {

// The first symbols decode about forty differences, in less than 1 kB. Each further message doubles
// their number.
constexpr std::size_t first_symbols = 64;
constexpr std::size_t symbol_bytes = 14;
// A whole state usually compresses to this fraction of its estimate, or less.
constexpr std::uint64_t usual_compression = 4;
// In SketchAnswer::have: so many cells differ that the whole state is cheaper.
constexpr std::uint32_t too_many = UINT32_MAX;

void send_symbols(Step& step, const Peer& peer) {
  OutgoingReconciliation& sketch = *step.progress(peer).reconciliation.outgoing;
  const std::size_t cells = sketch.cells.size();
  const auto& symbols = sketch.sketch.symbols(sketch.to);
  sketch.sent_at = step.now();
  step.send(
      peer,
      transport::Sketch{step.replica.name, sketch.id, sketch.clock, cells,
                        static_cast<std::uint32_t>(sketch.from),
                        encode_symbols(symbols, sketch.from, sketch.to, cells), sketch.retired},
      step.replica.log.barrier);
  step.wake_by(step.now() + step.node.peers.resend_after(peer));
}

void send_cells(Step& step, const Peer& peer, const transport::SketchAnswer& answer) {
  Progress& progress = step.progress(peer);
  const std::unique_ptr<OutgoingReconciliation> sketch =
      std::move(progress.reconciliation.outgoing);
  // Writes of ids that were retired since the sketch was made may be missing from it.
  const auto then = step.document.seen_there(sketch->clock, sketch->retired);
  if (!then || then->lacks_retired) return start(step, peer);
  auto delta = step.document.delta_of(places_of(sketch->cells, answer.wanted), sketch->id,
                                      then->clock, progress.may_lack_retired(step.document));
  if (!delta) return start(step, peer);  // more was collected in the meantime
  transfers::start(step, peer, transfers::encode(*std::move(delta)));
}

// A comparison keeps a hash of each cell in memory.
bool is_too_large(const Step& step) {
  constexpr std::size_t bytes_per_cell = 128;
  const CellCache* cache = step.context().paged.cache.get();
  return cache != nullptr && step.document.cell_count() > cache->load_bytes_max / bytes_per_cell;
}

bool needs_nothing(const Step& step, const Peer& peer, const Clock& theirs,
                   const StateHash& retired) {
  return step.replica.includes(theirs, retired) && !staleness::wants_rebase(step, peer);
}

void send_answer(Step& step, const Peer& peer, const IncomingReconciliation& compared) {
  transport::SketchAnswer answer{step.replica.name,
                                 compared.id,
                                 static_cast<std::uint32_t>(compared.decoder.symbol_count()),
                                 compared.decoder.done(),
                                 {}};
  if (answer.done) answer.wanted = compared.decoder.only_theirs();
  if (answer.wanted.size() > transport::wanted_cells_max)
    answer = {step.replica.name, compared.id, too_many, false, {}};
  step.send(peer, std::move(answer));
}

Micros tick_outgoing(Step& step, const Peer& peer) {
  Progress& progress = step.progress(peer);
  OutgoingReconciliation& sketch = *progress.reconciliation.outgoing;
  const Micros end = sketch.progress_at + step.options().transfer_timeout;
  const bool has_caught_up = !progress.may_lack_retired(step.document) &&
                             progress.has(step.replica.without_retired(sketch.clock));
  if (has_caught_up || end <= step.now()) {
    if (!has_caught_up) ++step.counters().transfers_abandoned;
    progress.reconciliation.outgoing.reset();
    return never;
  }
  const Micros timeout = step.node.peers.backoff(peer, sketch.timeouts);
  if (const Micros due = sketch.sent_at + timeout; due > step.now()) return std::min(due, end);
  if (peer.alive) {
    ++sketch.timeouts;
    send_symbols(step, peer);
    // A peer that needs nothing does not answer. Its report frees the transfer slot, and must not
    // wait for a catch-up from another peer, which may need that slot.
    if (sketch.timeouts > 1) reports::send(step, peer, true);
  }
  return std::min(step.now() + timeout, end);
}

}  // namespace

// ---- The side that has more ----

void start(Step& step, const Peer& peer) {
  auto sketch =
      std::make_unique<OutgoingReconciliation>(step.random_nonzero(), step.document, step.now());
  sketch->to = first_symbols;
  step.progress(peer).reconciliation.outgoing = std::move(sketch);
  step.tell_link(peer, LinkEffect::Kind::sends);
  ++step.counters().comparisons;
  send_symbols(step, peer);
}

void on_answer(Step& step, const Peer& peer, const transport::SketchAnswer& message) {
  std::unique_ptr<OutgoingReconciliation>& sketch = step.progress(peer).reconciliation.outgoing;
  if (!sketch || sketch->id != message.comparison) return;
  sketch->progress_at = step.now();
  sketch->timeouts = 0;
  if (message.done) return send_cells(step, peer, message);
  const std::uint64_t next_bytes = symbol_bytes * 2 * sketch->to;
  if (message.have == too_many || sketch->to > transport::sketch_symbols_max ||
      next_bytes > step.document.delta_bytes_estimate({}) / usual_compression) {
    sketch.reset();
    return transfers::start_whole(step, peer);
  }
  if (message.have != sketch->to) return;  // a late answer
  sketch->from = sketch->to;
  sketch->to *= 2;
  send_symbols(step, peer);
}

// ---- The side that lacks something ----

void on_sketch(Step& step, const Peer& peer, const transport::Sketch& message) {
  if (!writer::accepts_claim(step, peer, message.clock.get(step.document.self()))) return;
  // The sender keeps a transfer slot until this replica's digest shows that it needs nothing.
  if (needs_nothing(step, peer, message.clock, message.retired)) return step.doubt(peer);
  if (step.replica.is_frozen() || (is_too_large(step) && copies::request(step, peer))) return;
  std::unique_ptr<IncomingReconciliation>& compared = step.progress(peer).reconciliation.incoming;
  if (!compared || compared->id != message.comparison) {
    if (message.from != 0 || !step.limit(peer, "compare ", step.options().exchange_interval / 2))
      return;
    compared = std::make_unique<IncomingReconciliation>(message.comparison, step.document,
                                                        message.clock, message.retired, step.now());
  }
  if (message.from > compared->decoder.symbol_count()) return;  // a correct sender skips none
  compared->progress_at = step.now();
  if (message.from == compared->decoder.symbol_count()) {  // otherwise the answer was lost
    const auto symbols = decode_symbols(message.bytes, message.from, message.cells);
    if (!symbols.ok() || message.clock != compared->theirs ||
        message.retired != compared->retired) {
      compared.reset();
      return step.malformed(peer,
                            symbols.ok() ? "a sketch changed its clock" : symbols.error().message);
    }
    compared->decoder.add(*symbols);
  }
  send_answer(step, peer, *compared);
}

bool complete(Step& step, const Peer& peer, Delta& delta) {
  const std::unique_ptr<IncomingReconciliation> compared =
      std::move(step.progress(peer).reconciliation.incoming);
  if (!compared || compared->id != delta.comparison || !compared->decoder.done()) return false;
  const ReplicaId& self = step.document.self();
  const bool is_unchanged = compared->within_theirs(compared->ours, self) ==
                            compared->within_theirs(step.document.clock_with_retired(), self);
  if (is_unchanged) delta.judged = places_of(compared->cells, compared->decoder.only_ours());
  return is_unchanged;
}

Micros tick(Step& step, const Peer& peer) {
  Progress::Reconciliation& state = step.progress(peer).reconciliation;
  const Micros next = state.outgoing ? tick_outgoing(step, peer) : never;
  if (!state.incoming) return next;
  const Micros end = state.incoming->progress_at + step.options().transfer_timeout;
  if (end > step.now() &&
      !needs_nothing(step, peer, state.incoming->theirs, state.incoming->retired)) {
    return std::min(next, end);
  }
  state.incoming.reset();
  return next;
}

}  // namespace rejoin::node::reconciliation
