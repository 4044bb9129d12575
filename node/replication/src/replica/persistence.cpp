#include "replica/persistence.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "rejoin/crdt/hosting.h"
#include "rejoin/crdt/paging.h"
#include "replica/push.h"
#include "replica/schedule.h"

namespace rejoin::node::persistence {

namespace {

// A checkpoint is due when the changed cells take this fraction of `persist_queue_bytes_max`.
constexpr std::size_t checkpoints_per_full_queue = 4;

CheckpointRecord make_checkpoint(Step& step) {
  Replica& replica = step.replica;
  Document& document = step.document;
  Replica::Log& log = replica.log;
  // If the cells cannot be loaded, the host asks for all of them again.
  const bool is_whole = std::exchange(log.needs_all_cells, false) &&
                        catch_load_error([&] { document.make_all_dirty(); }).ok();
  // A history follows the cells through their changes. Those of an adopted copy are not among them.
  const bool can_be_followed = !std::exchange(log.was_replaced, false) || is_whole;
  CheckpointRecord record{.space = replica.name,
                          .header = document.header(),
                          .dirty_cells = {},
                          .last_time = step.context().clock.last(),
                          .hash = document.hash(),
                          .whole = is_whole,
                          .archived = replica.history.is_kept() && can_be_followed};
  record.dirty_cells.reserve(document.dirty_count());
  document.take_dirty(
      [&](Document::StoredCell cell) { record.dirty_cells.push_back(std::move(cell)); });
  if (is_paged(document)) {
    step.append_now(
        CellsRecord{replica.name, take_index_changes(document, record.header, record.dirty_cells)});
  }
  log.needs_checkpoint = false;
  log.bytes = 0;
  return record;
}

}  // namespace

bool is_checkpoint_due(const Step& step) {
  const CoreOptions& options = step.options();
  const Replica::Log& log = step.replica.log;
  return log.needs_checkpoint || log.bytes >= options.checkpoint_log_bytes ||
         dirty_cell_bytes(step.document) >
             options.persist_queue_bytes_max / checkpoints_per_full_queue;
}

std::optional<CheckpointRecord> begin_batch(Step& step) {
  step.replica.log.in_flight = step.document.clock();
  if (!is_checkpoint_due(step)) return std::nullopt;
  return make_checkpoint(step);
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

  if (step.replica.copy.incoming) step.wake_by(step.now());
  if (is_paged(step.document)) schedule::collection(step);        // it may have stored garbage
  if (step.node.peers.all().empty()) schedule::retirement(step);  // no report will prompt it
}

}  // namespace rejoin::node::persistence
