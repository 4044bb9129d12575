// Logs the progress of a store's migration.
#pragma once

#include <chrono>
#include <cstddef>

#include "engine/monitoring/log_queue.h"
#include "storage/sqlite_storage.h"

namespace rejoin::node {

// For SqliteOptions::on_migration. Logs at the start of each step, and then every few seconds.
class MigrationLog {
 public:
  explicit MigrationLog(LogQueue& log) : log_(&log) {}
  void operator()(SqliteOptions::MigrationStep step, std::size_t cells);

 private:
  LogQueue* log_;
  std::size_t converted_ = 0;
  std::size_t indexed_ = 0;
  std::chrono::steady_clock::time_point next_at_;
};

}  // namespace rejoin::node
