// Makes a node's backups at regular intervals, on a thread of its own.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>

#include "base/backup_schedule.h"
#include "base/log_entry.h"
#include "rejoin/node/node_handle.h"
#include "rejoin/node/s3_backup.h"

namespace rejoin::node::s3 {

class Scheduler final : public BackupSchedule {
 public:
  // It starts its thread only once there is a URL. It keeps `node` until stop().
  Scheduler(NodeHandle node, NodeOptions options, std::function<void(LogEntry)> log);
  ~Scheduler() override { stop(); }
  Scheduler(const Scheduler&) = delete;
  Scheduler& operator=(const Scheduler&) = delete;

  std::optional<BackupStatus> status() const override;
  void configure(const BackupConfig& config) override;
  void stop() override;

 private:
  void run(const NodeHandle& node);
  // These two run without the lock.
  Status find_newest(const NodeOptions& options);
  Status upload(const NodeHandle& node, const NodeOptions& options);
  TransferHooks hooks();
  // These run with the lock.
  std::uint64_t last_success_millis() const;
  std::uint64_t due_millis() const;
  void note_failure(const Error& error);

  std::function<void(LogEntry)> log_;
  std::atomic<bool> is_cancelled_{false};  // by stop() or configure()

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<NodeHandle> node_;  // nothing after stop()
  NodeOptions options_;
  bool has_listed_ = false;  // the bucket of the present options
  std::uint64_t enabled_millis_ = 0;
  std::uint64_t failed_millis_ = 0;
  std::uint64_t not_before_millis_ = 0;
  BackupStatus status_;
  std::thread thread_;
};

}  // namespace rejoin::node::s3
