// Makes a node's backups at regular intervals, on a thread of its own.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

#include "base/backup_schedule.h"
#include "base/log_entry.h"
#include "rejoin/node/node_handle.h"
#include "rejoin/node/s3_backup.h"

namespace rejoin::node::s3 {

class CredentialSource;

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
  // The schedule uses the monotonic clock, so that setting the wall clock does not affect it.
  using Time = std::chrono::steady_clock::time_point;
  struct Success {
    // Returns an unknown one for a time in the future, which would hold up backups until then.
    static Success of(std::uint64_t wall_millis, std::uint64_t now_millis);
    bool is_known() const { return wall_millis > 0; }

    std::uint64_t wall_millis = 0;
    Time at = Time::min();
  };

  void run(const NodeHandle& node);
  // These two run without the lock.
  Status find_newest(const NodeOptions& options);
  Status upload(const NodeHandle& node, const NodeOptions& options);
  TransferHooks hooks();
  // These run with the lock.
  Success indexed() const;
  Success last_success() const;
  Time due() const;
  void note_failure(const Error& error);

  std::function<void(LogEntry)> log_;
  std::atomic<bool> is_cancelled_{false};          // by stop() or configure()
  std::shared_ptr<CredentialSource> credentials_;  // only the thread uses it

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<NodeHandle> node_;  // nothing after stop()
  NodeOptions options_;
  bool has_listed_ = false;  // the bucket of the present options
  Time enabled_at_;
  Time failed_at_ = Time::min();
  Time not_before_ = Time::min();
  Success stored_;  // the newest backup that this scheduler has listed or uploaded
  // What indexed() read last, and the modification time of the file then.
  mutable Success indexed_;
  mutable std::chrono::nanoseconds index_modified_{0};
  BackupStatus status_;
  std::thread thread_;
};

}  // namespace rejoin::node::s3
