#include "replica/persistence.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "host/hosting.h"
#include "host/paging.h"
#include "replica/push.h"
#include "replica/schedule.h"

namespace rejoin::node::persistence {

namespace {

// A checkpoint is due when the changed cells take this fraction of `persist_queue_bytes_max`.
constexpr std::size_t checkpoints_per_full_queue = 4;
constexpr std::size_t small_checkpoint_cells = 32;
constexpr std::size_t small_checkpoint_log_fraction = 64;  // of `checkpoint_log_bytes`

// Whether the log or the changed cells have reached `times` their limit.
bool has_grown(const Step& step, std::size_t times) {
  const CoreOptions& options = step.options();
  return step.replica.log.bytes / times >= options.checkpoint_log_bytes ||
         dirty_cell_bytes(step.document) / times >
             options.persist_queue_bytes_max / checkpoints_per_full_queue;
}

}  // namespace

CheckpointRecord DueCheckpoint::encode(Document& document, StoredCells& index) const {
  CheckpointRecord encoded = record;
  // If the cells cannot be loaded, the host asks for all of them again.
  encoded.whole = wants_all_cells && catch_load_error([&] { document.make_all_dirty(); }).ok();
  // A history follows the cells through their changes. Those of an adopted copy are not among them.
  encoded.archived &= !was_replaced || encoded.whole;
  encoded.header = document.header();
  encoded.hash = document.hash();
  encoded.dirty_cells.reserve(document.dirty_count());
  document.take_dirty(
      [&](Document::StoredCell cell) { encoded.dirty_cells.push_back(std::move(cell)); });
  if (is_paged(document)) index = take_index_changes(document, encoded.header, encoded.dirty_cells);
  return encoded;
}

bool is_checkpoint_overdue(const Step& step) {
  return step.replica.log.needs_it_next || has_grown(step, 2);
}

std::optional<DueCheckpoint> begin_batch(Step& step) {
  Replica::Log& log = step.replica.log;
  log.in_flight = step.document.clock();
  if (!log.needs_checkpoint && !has_grown(step, 1)) return std::nullopt;
  DueCheckpoint due;
  due.record.space = step.replica.name;
  due.record.last_time = step.context().clock.last();
  due.record.archived = step.replica.history.is_kept();
  due.wants_all_cells = std::exchange(log.needs_all_cells, false);
  due.was_replaced = std::exchange(log.was_replaced, false);
  due.is_small = !due.wants_all_cells && step.document.dirty_count() <= small_checkpoint_cells &&
                 log.bytes <= step.options().checkpoint_log_bytes / small_checkpoint_log_fraction;
  log.needs_checkpoint = log.needs_it_next = false;
  log.bytes = 0;
  return due;
}

Clock take_in_flight(Replica& replica) {
  std::optional<Clock> written = std::exchange(replica.log.in_flight, std::nullopt);
  REJOIN_ASSERT(written.has_value());
  return *std::move(written);
}

void end_batch(Step& step, Clock written) {
  Replica::Log& log = step.replica.log;
  const ReplicaId self = step.document.self();
  const bool has_others = std::ranges::any_of(written, [&](const auto& entry) {
    return entry.first != self && entry.second > log.durable.get(entry.first);
  });
  log.durable = std::move(written);
  if (is_paged(step.document)) confirm_checkpoint(step.document);

  const auto end = std::ranges::find_if(
      log.held, [&](const auto& held) { return !step.is_durable(held.first); });
  for (auto held = log.held.begin(); held != end; ++held)
    push::queue_own(step, std::move(held->second));
  log.held.erase(log.held.begin(), end);
  if (log.held.empty()) log.held.shrink_to_fit();
  push::note_durable(step, has_others);
  step.note_clock();

  if (const Replica::Copy& copy = step.replica.copy; copy.incoming || copy.patch || copy.shortage)
    step.wake_by(step.now());
  if (is_paged(step.document)) schedule::collection(step);        // it may have stored garbage
  if (step.node.peers.all().empty()) schedule::retirement(step);  // no report will prompt it
}

}  // namespace rejoin::node::persistence
