#include "catalog/batches.h"

#include <algorithm>
#include <utility>

#include "replica/persistence.h"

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
    uses_.driver.run(space, [](Step& step) { step.checkpoint(); });
  }
}

std::shared_ptr<const PersistBatch> Batches::take() {
  BatchQueue& log = uses_.log;
  if (log.is_writing()) return log.take_retry();
  const bool has_work =
      log.has_records() || uses_.agenda.has_unbatched() || uses_.dormant.needs_batch();
  if (!has_work || log.is_window_open()) return nullptr;
  checkpoint_oldest();
  // The latest commits of their leases join the batch. Only a checkpoint waits for a space.
  for (const OpenSpace* space : uses_.agenda.unbatched()) {
    if (!space->replica.try_take() && space->loan->has_due_checkpoint)
      (void)space->replica.document();
  }
  std::vector<CheckpointRecord> checkpoints;
  for (OpenSpace* space : uses_.agenda.take_unbatched()) {
    Replica& replica = space->replica;
    in_flight_.push_back(replica.id);
    if (replica.lent.is_out) {
      replica.log.in_flight = replica.clock();
    } else if (auto checkpoint = uses_.driver.run(*space, persistence::begin_batch)) {
      checkpoints.push_back(std::move(*checkpoint));
    }
  }
  uses_.dormant.begin_batch();
  std::shared_ptr<const PersistBatch> batch = log.begin(std::move(checkpoints));
  uses_.anti_entropy.send_deferred();
  return batch;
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
