#include "catalog/batches.h"

#include <algorithm>
#include <utility>

#include "replica/adoption.h"

namespace rejoin::node {

namespace {
// A few logs are bounded well enough by `checkpoint_log_bytes` each.
constexpr std::size_t logs_without_total_limit = 4;
constexpr std::size_t cache_bytes_per_log_byte = 8;
}  // namespace

// Many short logs would fill the cache with cells that cannot be evicted, and then all need a
// checkpoint at once. Instead, each batch truncates about as much as it appends.
void Batches::checkpoint_oldest() {
  const ByteLedger& logs = uses_.catalog.logs;
  const CellCache* cache = context().paged.cache.get();
  if (cache == nullptr || logs.oldest_first().size() <= logs_without_total_limit) return;
  const std::size_t limit =
      std::max(options().checkpoint_log_bytes, cache->bytes_max / cache_bytes_per_log_byte);
  std::size_t truncated = 0;
  for (const SpaceId id : logs.oldest_first()) {
    if (logs.total() - truncated <= limit || truncated > 2 * uses_.log.bytes()) break;
    OpenSpace& space = *uses_.catalog.find(id);
    if (!space.replica.try_take()) continue;
    truncated += space.log.bytes;
    uses_.driver.run(space, [](Step& step) { step.checkpoint_soon(); });
  }
}

BatchDraft Batches::take(bool defers_checkpoints) {
  BatchQueue& log = uses_.log;
  if (log.is_writing()) return {log.take_retry()};
  const bool has_work =
      log.has_records() || uses_.agenda.has_unbatched() || uses_.dormant.needs_batch();
  if (!has_work || log.is_window_open()) return {};
  checkpoint_oldest();
  // The latest commits of their leases join the batch.
  for (const OpenSpace* space : uses_.agenda.unbatched()) {
    const Replica& replica = space->replica;
    const bool is_taken =
        replica.log.needs_checkpoint ? replica.take_or_defer() : replica.try_take();
    if (!is_taken && space->loan->has_overdue_checkpoint) replica.wait_for_users();
  }
  std::vector<CheckpointRecord> checkpoints;
  Deferred deferred;
  for (OpenSpace* space : uses_.agenda.take_unbatched()) {
    Replica& replica = space->replica;
    in_flight_.push_back(replica.id);
    if (replica.lent.is_out) {
      replica.log.in_flight = replica.clock();
      continue;
    }
    auto due = uses_.driver.run(*space, persistence::begin_batch);
    if (!due) continue;
    if (defers_checkpoints && !due->is_small && replica.kind == Replica::Kind::user &&
        !replica.copy.patch) {
      deferred.emplace_back(space, *std::move(due));
      continue;
    }
    StoredCells index;
    checkpoints.push_back(due->encode(replica.document(), index));
    if (replica.copy.patch)
      uses_.driver.run(*space, adoption::on_checkpoint, checkpoints.back().dirty_cells, index);
    if (is_paged(replica.document())) log.add(CellsRecord{replica.name, std::move(index)});
  }
  uses_.dormant.begin_batch();
  for (const auto& [space, due] : deferred) checkpoints.push_back(due.record);
  const std::shared_ptr<PersistBatch> batch = log.begin(std::move(checkpoints));
  BatchDraft draft{batch, defer(std::move(deferred), batch)};
  uses_.anti_entropy.send_deferred();
  return draft;
}

// They are the last checkpoints of the batch. Each encoder fills in its own elements.
std::vector<BatchDraft::Checkpoint> Batches::defer(Deferred deferred,
                                                   const std::shared_ptr<PersistBatch>& batch) {
  std::vector<BatchDraft::Checkpoint> checkpoints;
  batch->cells.reserve(batch->cells.size() + deferred.size());
  auto record = batch->checkpoints.end() - std::ssize(deferred);
  for (auto& [space, due] : deferred) {
    const std::string& name = space->replica.name;
    Document& document = space->replica.document();
    StoredCells* const index =
        is_paged(document) ? &batch->cells.emplace_back(CellsRecord{name, {}}).cells : nullptr;
    auto encoder = [batch, &document, due = std::move(due), record = record++, index] {
      StoredCells none;
      *record = due.encode(document, index != nullptr ? *index : none);
    };
    checkpoints.push_back({name, uses_.leases.lend_for_checkpoint(*space, std::move(encoder))});
  }
  return checkpoints;
}

bool Batches::end(std::uint64_t ticket, const Status& outcome) {
  if (!uses_.log.end(ticket, outcome)) return false;
  for (const SpaceId id : in_flight_) {
    OpenSpace* space = uses_.catalog.find(id);
    if (space == nullptr) continue;
    Clock written = persistence::take_in_flight(space->replica);
    if (space->replica.take_or_defer()) {
      uses_.driver.run(*space, persistence::end_batch, std::move(written));
    } else {
      space->loan->written = std::move(written);
    }
  }
  in_flight_.clear();
  uses_.dormant.end_batch();
  uses_.dormancy.on_durable();
  return true;
}

}  // namespace rejoin::node
