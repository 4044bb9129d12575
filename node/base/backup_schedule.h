// The hook through which the engine reports on scheduled backups, and stops them.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace rejoin::node {

struct BackupConfig;

struct BackupStatus {
  std::uint64_t last_success_millis = 0;  // 0: none is known
  std::chrono::milliseconds age{0};       // since then, or since backups were enabled
  std::chrono::milliseconds interval{0};
  std::chrono::milliseconds last_duration{0};
  std::uint64_t backups = 0;
  std::uint64_t failures = 0;
  std::uint64_t consecutive_failures = 0;
  std::uint64_t uploaded_bytes = 0;
  std::uint64_t retries = 0;
  std::string problem = {};  // for the health check; empty: none
};

// Thread-safe.
class BackupSchedule {
 public:
  virtual ~BackupSchedule() = default;
  virtual std::optional<BackupStatus> status() const = 0;  // nothing without a backup URL
  virtual void configure(const BackupConfig& config) = 0;
  virtual void stop() = 0;  // cancels a running backup, and waits for it
};

}  // namespace rejoin::node
