// Writes a store's whole database to a new file, which then replaces the old one.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "storage/commits.h"
#include "storage/snapshot/blocks.h"
#include "storage/snapshot/row_reader.h"
#include "storage/snapshot/rows.h"
#include "storage/snapshot/scan.h"

namespace rejoin::node::sqlite {

// For a connection that reads or writes each page once: 128 KiB instead of SQLite's 2 MB.
inline constexpr char use_sequential_cache[] = "PRAGMA cache_size=-128;";

class SnapshotWriter : public ScanVisitor {
 public:
  // `path` is the file to replace, and `position` the last commit that the new one contains.
  static Result<std::unique_ptr<SnapshotWriter>> open(sqlite3_vfs* vfs, const std::string& path,
                                                      Position position, const Layout& layout);
  // Leaves nothing behind when it did not finish.
  ~SnapshotWriter() override;

  Status space(const SpaceRow& row) override;
  Status cell(std::int64_t space, std::string_view key, std::string_view bytes) override;
  Status record(std::int64_t space, RecordKind kind, std::string_view bytes) override;
  Status end() override;

  // After that: replaces the file, durably.
  Status finish();

  std::function<void()> on_cell;  // optional

 private:
  SnapshotWriter(sqlite3_vfs* vfs, std::string path) : vfs_(vfs), path_(std::move(path)) {}
  Status create();
  Status prepare(Position position, const Layout& layout);
  Status move_to(std::int64_t space);
  void close();
  std::string written_path() const { return path_ + ".new"; }

  sqlite3_vfs* const vfs_;
  const std::string path_;
  std::unique_ptr<Connection> connection_;
  RowWriter rows_;
  std::optional<BlockWriter> blocks_;
  std::optional<RowReader> written_;
  SpaceRow current_;  // the space whose cells are being written; id 0 before the first
  std::map<std::int64_t, std::string> records_;
};

}  // namespace rejoin::node::sqlite
