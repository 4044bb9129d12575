#include "log/batch_queue.h"

#include <algorithm>
#include <utility>

#include "host/hosting.h"
#include "host/paging.h"

namespace rejoin::node {

namespace {
constexpr Micros storage_backoff_max = std::chrono::seconds(5);
// However small a cell is, a checkpoint takes several hundred bytes for it.
constexpr std::size_t queue_bytes_per_dirty_cell = 128;
// The cost of an fsync is negligible for a batch of this size.
constexpr std::size_t unsynced_bytes_max = 512U << 10;
}  // namespace

std::size_t dirty_cell_bytes(const Document& document) {
  return is_paged(document) ? document.dirty_count() * queue_bytes_per_dirty_cell : 0;
}

void BatchQueue::add(Record record) {
  std::visit([&](auto& one) { queue(std::move(one)); }, record);
}

void BatchQueue::queue(SpaceRecord record) {
  next_bytes_ += record.space.size() + sizeof(SpaceRecord);
  next_.spaces.push_back(std::move(record));
}

void BatchQueue::queue(LogRecord record) {
  next_bytes_ += record.space.size() + record.bytes.size() + sizeof(LogRecord);
  next_.log.push_back(std::move(record));
}

void BatchQueue::queue(CellsRecord record) {
  for (const auto& [key, bytes] : record.cells) next_bytes_ += key.size() + bytes.size();
  next_.cells.push_back(std::move(record));
}

void BatchQueue::queue(DropRecord record) {
  const auto is_dropped = [&](const auto& queued) { return queued.space == record.space; };
  std::erase_if(next_.spaces, is_dropped);
  std::erase_if(next_.cells, is_dropped);
  std::erase_if(next_.log, is_dropped);
  std::erase_if(next_.moved, [&](const MoveRecord& move) { return move.to == record.space; });
  next_.dropped.push_back(std::move(record.space));
}

void BatchQueue::note_work(std::size_t dirty_bytes) {
  dirty_bytes_ = std::max(dirty_bytes_, dirty_bytes);
  if (options().sync_every <= Micros{0}) return;
  if (!std::exchange(has_work_, true)) window_ends_at_ = now() + options().sync_every;
  if (bytes() >= unsynced_bytes_max) close_window();
}

bool BatchQueue::is_full(std::size_t more_bytes, std::size_t dirty_bytes) const {
  const std::size_t bytes_max = options().persist_queue_bytes_max;
  if (bytes() + more_bytes > bytes_max) return true;
  if (!is_writing()) return false;
  // Small cells take several times the memory of their events, and stay until a checkpoint.
  const CellCache* cache = context().paged.cache.get();
  return std::max(dirty_bytes_, dirty_bytes) > bytes_max ||
         (cache != nullptr && cache->bytes > cache->bytes_max &&
          cache->bytes > cached_before_flight_ + bytes_max);
}

std::shared_ptr<PersistBatch> BatchQueue::begin(std::vector<CheckpointRecord> checkpoints) {
  REJOIN_ASSERT(!flight_);
  for (const CheckpointRecord& checkpoint : checkpoints) {
    std::erase_if(next_.log, [&](LogRecord& record) {
      if (record.space != checkpoint.space) return false;
      if (record.archived) next_.superseded.push_back(std::move(record));
      return true;
    });
  }
  next_.checkpoints = std::move(checkpoints);
  next_.ticket = ++last_ticket_;
  flight_ = std::make_shared<PersistBatch>(std::exchange(next_, {}));
  flight_bytes_ = std::exchange(next_bytes_, 0);
  dirty_bytes_ = 0;
  has_work_ = false;
  close_window();
  if (context().paged.cache) cached_before_flight_ = context().paged.cache->bytes;
  return flight_;
}

std::shared_ptr<const PersistBatch> BatchQueue::take_retry() {
  return std::exchange(may_retry_, false) ? flight_ : nullptr;
}

bool BatchQueue::end(std::uint64_t ticket, const Status& outcome) {
  REJOIN_ASSERT(flight_ && flight_->ticket == ticket);
  if (!outcome.ok()) {
    ++counters().storage_failures;
    backoff_ = std::clamp(backoff_ * 2, options().storage_retry_after, storage_backoff_max);
    retry_at_ = now() + backoff_;
    if (limit("storage", notice_interval)) {
      notice(Notice::Kind::storage_failed, "", "", outcome.error().to_string());
    }
    return false;
  }
  backoff_ = Micros{0};
  flight_.reset();
  flight_bytes_ = 0;
  durable_ = ticket;
  return true;
}

void BatchQueue::tick() {
  if (window_ends_at_ <= now()) close_window();
  if (retry_at_ > now()) return;
  retry_at_ = never;
  may_retry_ = true;
}

}  // namespace rejoin::node
