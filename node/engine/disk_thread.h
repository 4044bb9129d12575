// The thread that writes to the store: one batch after the other, with no lock held.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "engine/monitoring/log_queue.h"
#include "history/archive/archive.h"
#include "rejoin/node/node_handle.h"
#include "storage/sqlite_storage.h"

namespace rejoin::node {

// Thread-safe. Calls of the node are made on its thread.
class DiskThread {
 public:
  struct Node {
    std::function<Status()> prepare;  // before each batch, which fails if this does
    std::function<std::shared_ptr<history::Archive>()> archive;  // null: no space has a history
    std::function<void(const PersistBatch&)> archived;  // the archive and the store have it
    std::function<void(const BatchDraft&)> encoded;     // if it had checkpoints to encode
    std::function<void(std::uint64_t ticket, const Status& outcome)> written;
  };
  DiskThread(std::string directory, LogQueue& log, Node node);
  ~DiskThread() { end(); }
  DiskThread(const DiskThread&) = delete;
  DiskThread& operator=(const DiskThread&) = delete;

  // Nothing of what follows is called before, but for status().
  void start(std::unique_ptr<SqliteStorage> storage);
  // The next batch, when the last one has been written: Node::written() may hand it over. The
  // write may not begin until wake().
  void write(BatchDraft draft);
  void wake();
  // Runs something while the store is not being written. `closed` when the thread has ended,
  // `invalid_argument` where there is no store.
  using StoreAccess = std::function<Status(SqliteStorage&, history::Archive* /* null: none */)>;
  Status between_batches(const StoreAccess& access);
  StorageStatus status() const;
  std::string error() const;  // StorageStatus::error

  // Leaves nothing in the store's files of what was deleted, once a batch is written that is handed
  // over after this call.
  void scrub_after_next();
  Status wait_for_scrubbing();  // `closed` when nobody scrubs any more
  void end_scrubbing();

  // Writes what there is, and what the node hands over then.
  void end();
  // After end(): lets another process have the directory.
  void close();  // a failure is logged, and error() returns it

 private:
  void run();
  Status write_now(const PersistBatch& batch);
  BatchDraft next_batch(bool last_failed);
  void log_maintenance_error();
  void note_memory(const PersistBatch& batch);
  void scrub_when_due(std::uint64_t ticket);
  void note_written(const PersistBatch& batch, const Status& outcome,
                    std::chrono::microseconds took);

  const std::string directory_;
  LogQueue& log_;
  const Node node_;
  std::unique_ptr<SqliteStorage> storage_;  // its thread
  // Its thread too: what large batches took, and when it is given back unless another one comes.
  std::size_t spare_bytes_ = 0;
  std::chrono::steady_clock::time_point give_back_at_;

  mutable std::mutex mutex_;
  std::condition_variable wanted_;
  std::atomic<bool> needs_wake_ = false;
  BatchDraft handed_over_;
  std::uint64_t last_ticket_ = 0;               // of what was handed over
  std::deque<std::function<void()>> requests_;  // to be run between two batches
  bool ends_ = false;
  StorageStatus status_;  // but for what is looked up when it is asked for
  std::optional<std::chrono::steady_clock::time_point> unwritten_since_;

  std::optional<std::uint64_t> scrub_after_;  // once a batch of this ticket or a later one is there
  std::optional<Status> scrubbed_;
  bool no_more_scrubbing_ = false;
  std::condition_variable scrub_ended_;

  std::thread thread_;
};

}  // namespace rejoin::node
