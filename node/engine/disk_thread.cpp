#include "engine/disk_thread.h"

#include <algorithm>
#include <future>
#include <utility>

#include "engine/monitoring/log.h"
#include "history/keep.h"
#include "platform/spare_memory.h"
#include "rejoin/transport/blocked_signals.h"

namespace rejoin::node {
namespace {

// A stopping node whose last write failed waits so long for the core to try again.
constexpr std::chrono::seconds last_attempt_wait{3};

}  // namespace

DiskThread::DiskThread(std::string directory, LogQueue& log, Node node)
    : directory_(std::move(directory)), log_(log), node_(std::move(node)) {}

void DiskThread::start(std::unique_ptr<SqliteStorage> storage) {
  storage_ = std::move(storage);
  log_maintenance_error();
  thread_ = transport::background_thread([this] { run(); });
}

void DiskThread::end() {
  {
    const std::lock_guard guard(mutex_);
    ends_ = true;
    wanted_.notify_one();
  }
  if (thread_.joinable()) thread_.join();
}

void DiskThread::close() {
  if (!storage_) return;
  const Status closed = storage_->close();
  log_maintenance_error();
  storage_.reset();
  if (closed) return;
  const std::string what = "cannot close the store cleanly: " + closed.error().to_string();
  log_.write({log_error, "store_close_failed", what + "; durable commits are kept"});
  const std::lock_guard guard(mutex_);
  if (status_.error.empty()) status_.error = what;
}

void DiskThread::log_maintenance_error() {
  const Status outcome = storage_->take_maintenance_error();
  if (outcome) return;
  log_.write({log_warn, "store_maintenance_failed",
              "store maintenance failed; no commit is lost: " + outcome.error().to_string()});
}

void DiskThread::write(BatchDraft draft) {
  const std::lock_guard guard(mutex_);
  if (!unwritten_since_) unwritten_since_ = std::chrono::steady_clock::now();
  last_ticket_ = draft.batch->ticket;
  handed_over_ = std::move(draft);
  needs_wake_ = true;
}

void DiskThread::wake() {
  if (needs_wake_ && needs_wake_.exchange(false)) wanted_.notify_one();
}

void DiskThread::run() {
  bool failed = false;
  for (;;) {
    const BatchDraft draft = next_batch(failed);
    const PersistBatch* const batch = draft.batch.get();
    if (batch == nullptr) break;
    for (const BatchDraft::Checkpoint& checkpoint : draft.checkpoints) checkpoint.encode();
    if (!draft.checkpoints.empty()) node_.encoded(draft);
    const auto begun = std::chrono::steady_clock::now();
    const Status outcome = write_now(*batch);
    failed = !outcome;
    if (outcome) scrub_when_due(batch->ticket);
    note_written(*batch, outcome,
                 std::chrono::duration_cast<std::chrono::microseconds>(
                     std::chrono::steady_clock::now() - begun));
    node_.written(batch->ticket, outcome);
    log_maintenance_error();
    note_memory(*batch);
  }
  if (failed) {
    log_.write({log_error, "stopped_unwritten",
                "stopped before the last commits could be written to the store"});
  }
}

// First the archive: the batch may let the log go that has it otherwise.
Status DiskThread::write_now(const PersistBatch& batch) {
  REJOIN_TRY(node_.prepare());
  const std::shared_ptr<history::Archive> archive = node_.archive();
  if (archive) {
    for (const std::string& space : batch.dropped) {
      Status cleared = archive->clear(space);
      if (cleared) continue;
      if (cleared.error().code != ErrorCode::corrupt) return cleared;
      log_.write({log_error, "history_not_deleted",
                  "cannot delete the history: " + cleared.error().to_string(), space});
    }
    REJOIN_TRY(history::keep(*archive, batch));
  }
  if (auto written = storage_->write(batch); !written) return written;
  if (!archive) return {};
  archive->confirm();
  node_.archived(batch);
  return {};
}

void DiskThread::note_memory(const PersistBatch& batch) {
  constexpr std::size_t large_bytes = 256u << 10;
  constexpr std::size_t copies = 8;  // in buffers that grow by doubling
  const std::size_t bytes = batch.bytes();
  if (bytes < large_bytes) return;
  spare_bytes_ = std::max(spare_bytes_, copies * bytes);
  give_back_at_ = std::chrono::steady_clock::now() + std::chrono::seconds(2);
}

// Null when the node stops: everything is written, for a batch follows the other without a gap, or
// a last attempt after a failure has failed too.
BatchDraft DiskThread::next_batch(bool last_failed) {
  std::unique_lock guard(mutex_);
  const auto handed_over = [&] { return handed_over_.batch != nullptr; };
  const bool was_ending = ends_;
  const auto has_work = [&] { return handed_over() || ends_ || !requests_.empty(); };
  while (true) {
    if (spare_bytes_ > 0 && !wanted_.wait_until(guard, give_back_at_, has_work)) {
      guard.unlock();
      give_back_memory_of_thread(std::exchange(spare_bytes_, 0));
      guard.lock();
    }
    wanted_.wait(guard, has_work);
    if (requests_.empty()) break;
    const auto requests = std::exchange(requests_, {});
    guard.unlock();
    for (const auto& request : requests) request();
    guard.lock();
  }
  if (!handed_over() && last_failed && !was_ending) {
    wanted_.wait_for(guard, last_attempt_wait, handed_over);
  }
  return std::exchange(handed_over_, {});
}

Status DiskThread::between_batches(const StoreAccess& access) {
  const auto outcome = std::make_shared<std::promise<Status>>();  // outlives who waits for it
  {
    const std::lock_guard guard(mutex_);
    if (ends_) return make_error(ErrorCode::closed, "the node stops");
    if (!storage_) {
      return make_error(ErrorCode::invalid_argument,
                        "this node has no directory, so it stores nothing on disk");
    }
    requests_.push_back(
        [this, &access, outcome] { outcome->set_value(access(*storage_, node_.archive().get())); });
    wanted_.notify_one();
  }
  return outcome->get_future().get();
}

void DiskThread::note_written(const PersistBatch& batch, const Status& outcome,
                              std::chrono::microseconds took) {
  const std::lock_guard guard(mutex_);
  status_.writing += took;
  if (outcome) {
    ++status_.commits;
    status_.bytes += batch.bytes();
    unwritten_since_.reset();
  }
  const std::string before =
      std::exchange(status_.error, outcome ? "" : outcome.error().to_string());
  if (!outcome && status_.error != before) {
    log_.write(
        {log_error, "store_refuses",
         "writes to the store are failing; new commits are in memory only until it recovers: " +
             status_.error});
  } else if (outcome && !before.empty()) {
    log_.write({log_info, "store_takes_writes", "writes to the store are succeeding again"});
  }
}

StorageStatus DiskThread::status() const {
  StorageStatus status;
  {
    const std::lock_guard guard(mutex_);
    status = status_;
    if (unwritten_since_) {
      status.unwritten = std::chrono::duration_cast<std::chrono::microseconds>(
          std::chrono::steady_clock::now() - *unwritten_since_);
    }
  }
  if (!directory_.empty()) status.file_bytes = SqliteStorage::file_bytes(directory_);
  return status;
}

std::string DiskThread::error() const {
  const std::lock_guard guard(mutex_);
  return status_.error;
}

// ---- Scrubbing ----

void DiskThread::scrub_after_next() {
  const std::lock_guard guard(mutex_);
  scrubbed_.reset();
  scrub_after_ = last_ticket_ + 1;
}

Status DiskThread::wait_for_scrubbing() {
  std::unique_lock guard(mutex_);
  scrub_ended_.wait(guard, [&] { return scrubbed_ || no_more_scrubbing_; });
  return scrubbed_.value_or(make_error(ErrorCode::closed, "the node stops"));
}

void DiskThread::end_scrubbing() {
  const std::lock_guard guard(mutex_);
  no_more_scrubbing_ = true;
  scrub_ended_.notify_one();
}

void DiskThread::scrub_when_due(std::uint64_t ticket) {
  {
    const std::lock_guard guard(mutex_);
    if (!scrub_after_ || ticket < *scrub_after_) return;
    scrub_after_.reset();
  }
  Status outcome = storage_->scrub();
  const std::lock_guard guard(mutex_);
  scrubbed_ = std::move(outcome);
  scrub_ended_.notify_one();
}

}  // namespace rejoin::node
