// Point-in-time recovery: the events up to that time are taken from the history of a later backup,
// and appended to the log of an earlier one.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "storage/snapshot/scan.h"
#include "store/storage.h"

namespace rejoin::node::s3 {

// Keeps the records of a store's log, because its history may not have the newest events yet.
class LogCollector final : public sqlite::ScanVisitor {
 public:
  Status space(const sqlite::SpaceRow& row) override;
  Status cell(std::int64_t, std::string_view, std::string_view) override { return {}; }
  Status record(std::int64_t space, RecordKind kind, std::string_view bytes) override;

  const std::map<std::int64_t, std::string>& names() const { return names_; }
  std::span<const LogRecord> records_of(std::int64_t space) const;

 private:
  std::map<std::int64_t, std::string> names_;
  std::map<std::int64_t, std::vector<LogRecord>> records_;
};

// `directory` has the earlier store, or none. `later_directory` has the later history, or none.
// Returns the spaces that keep a history, and are now as of `at_millis`.
Result<std::vector<std::string>> replay_until(const std::string& directory,
                                              const std::string& later_directory,
                                              const LogCollector& later_log,
                                              std::uint64_t at_millis);

}  // namespace rejoin::node::s3
