#include "storage/snapshot/snapshot.h"

#include <utility>

namespace rejoin::node::sqlite {

Result<std::unique_ptr<SnapshotWriter>> SnapshotWriter::open(sqlite3_vfs* vfs,
                                                             const std::string& path,
                                                             Position position,
                                                             const Layout& layout) {
  std::unique_ptr<SnapshotWriter> writer(new SnapshotWriter(vfs, path));
  Status status = writer->create();
  if (status) status = writer->prepare(position, layout);
  if (!status) return std::move(status).error();
  return writer;
}

SnapshotWriter::~SnapshotWriter() {
  close();
  (void)remove_file(vfs_, written_path());
}

void SnapshotWriter::close() {
  rows_ = RowWriter();
  written_.reset();
  blocks_.reset();
  connection_.reset();
}

Status SnapshotWriter::create() {
  if (auto status = remove_file(vfs_, written_path()); !status.ok()) return status;
  {
    auto file = File::open_to_write(vfs_, written_path());  // with its permissions
    if (!file.ok()) return std::move(file).error();
  }
  const int flags =
      SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE;
  auto connection = Connection::open(written_path(), flags, vfs_->zName);
  if (!connection.ok()) return std::move(connection).error();
  connection_ = *std::move(connection);
  // Until it is whole nobody reads it; then it is synced at once.
  std::string sql =
      "PRAGMA locking_mode=EXCLUSIVE;PRAGMA journal_mode=OFF;PRAGMA synchronous=OFF;"
      "PRAGMA temp_store=MEMORY;";
  sql += use_sequential_cache;
  sql += "PRAGMA auto_vacuum=FULL;";  // an update returns freed pages
  sql += "BEGIN IMMEDIATE;PRAGMA application_id=" + std::to_string(application_id) + ";";
  sql += "PRAGMA user_version=" + std::to_string(format_version) + ";";
  for (const char* table : schema_of(format_version)) sql += std::string(table) + ";";
  return connection_->execute(sql.c_str());
}

Status SnapshotWriter::prepare(Position position, const Layout& layout) {
  const RootRow root{position.commits, position.link, {}, {}};
  auto rows = RowWriter::prepare(*connection_, root, layout.log_row_bytes_max);
  if (!rows) return std::move(rows).error();
  rows_ = *std::move(rows);
  auto written = RowReader::prepare(*connection_);
  if (!written) return std::move(written).error();
  written_ = *std::move(written);
  auto blocks = BlockWriter::prepare(*connection_, layout.block_bytes);
  if (!blocks) return std::move(blocks).error();
  blocks_ = *std::move(blocks);
  return {};
}

// The sum of its cells is not known yet. The placeholder is as wide, so that the page has room.
Status SnapshotWriter::space(const SpaceRow& row) {
  SpaceRow incomplete = row;
  incomplete.cells = {INT16_MAX, INT64_MAX};
  return rows_.put_space(incomplete);
}

// Completes the rows of the spaces before `space`. Each space has at least one block.
Status SnapshotWriter::move_to(std::int64_t space) {
  REJOIN_ASSERT(blocks_.has_value());
  while (current_.id < space) {
    if (current_.id != 0) {
      if (auto status = blocks_->end_run({}); !status) return status;
      if (auto status = rows_.put_space(current_); !status) return status;
    }
    REJOIN_ASSERT(written_.has_value());
    auto next = written_->space_from(current_.id + 1);
    if (!next) return std::move(next).error();
    std::optional<SpaceRow>& row = *next;
    if (!row) break;
    current_ = *std::move(row);
    rows_.root().spaces.remove(current_.checksum());
    current_.cells = {};
    blocks_->begin_run(current_, {});
  }
  return {};
}

Status SnapshotWriter::cell(std::int64_t space, std::string_view key, std::string_view bytes) {
  if (on_cell) on_cell();
  if (auto status = move_to(space); !status) return status;
  REJOIN_ASSERT(blocks_.has_value());
  return blocks_->add(key, bytes);
}

Status SnapshotWriter::record(std::int64_t space, RecordKind kind, std::string_view bytes) {
  append_record(records_[space], kind, bytes);
  return {};
}

Status SnapshotWriter::end() {
  if (auto status = move_to(INT64_MAX); !status) return status;
  for (const auto& [space, records] : records_) {
    if (auto status = rows_.append_log(space, records); !status) return status;
  }
  if (auto status = rows_.put_root(); !status) return status;
  return connection_->execute("COMMIT");
}

Status SnapshotWriter::finish() {
  // Through the descriptor that wrote it: a write-back error is reported to that one, at the latest
  // by its close(), which SQLite ignores. A descriptor opened afterwards would sync successfully.
  if (auto status = connection_->sync(); !status.ok()) return status;
  close();
  return move_file(vfs_, written_path(), path_);
}

}  // namespace rejoin::node::sqlite
