// Writes a database of a store from its beginning to its end.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "storage/commits.h"
#include "storage/snapshot/scan.h"

namespace rejoin::node::sqlite {

class SnapshotWriter : public ScanVisitor {
 public:
  // Beside the file that it will replace. `row_bytes_max`: records of a space beyond it are cut
  // into several rows.
  static Result<std::unique_ptr<SnapshotWriter>> open(sqlite3_vfs* vfs, const std::string& path,
                                                      Position position, std::size_t row_bytes_max);
  // Leaves nothing behind when it did not finish.
  ~SnapshotWriter() override;

  Status space(const SpaceRow& row) override;
  Status cell(std::int64_t space, std::string_view key, std::string_view bytes) override;
  Status record(std::int64_t space, RecordKind kind, std::string_view bytes) override;
  Status end() override;

  // After that: replaces the file, durably.
  Status finish();

 private:
  SnapshotWriter(sqlite3_vfs* vfs, std::string path, Position position, std::size_t row_bytes_max)
      : vfs_(vfs), path_(std::move(path)), row_bytes_max_(row_bytes_max) {
    root_.commits = position.commits;
    root_.link = position.link;
  }
  Status prepare();
  void close();
  Status write_log(std::int64_t space, std::string_view records);
  std::string written_path() const { return path_ + ".new"; }

  sqlite3_vfs* const vfs_;
  const std::string path_;
  const std::size_t row_bytes_max_;
  std::unique_ptr<Connection> connection_;
  Statement put_space_, put_log_, put_cell_;
  RootRow root_;
  std::map<std::int64_t, SpaceRow> spaces_;
  std::map<std::int64_t, std::string> records_;
};

}  // namespace rejoin::node::sqlite
