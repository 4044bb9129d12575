#include "storage/snapshot/snapshot.h"

#include <utility>

#include "rejoin/crdt/hosting.h"

namespace rejoin::node::sqlite {

Result<std::unique_ptr<SnapshotWriter>> SnapshotWriter::open(sqlite3_vfs* vfs,
                                                             const std::string& path,
                                                             Position position,
                                                             const Layout& layout) {
  std::unique_ptr<SnapshotWriter> writer(new SnapshotWriter(vfs, path));
  Status status = writer->create(layout.format);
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
  blocks_.reset();
  put_cell_ = Statement();
  connection_.reset();
}

Status SnapshotWriter::create(std::int64_t format) {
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
  if (has_blocks(format)) sql += "PRAGMA auto_vacuum=FULL;";  // an update returns freed pages
  sql += "BEGIN IMMEDIATE;PRAGMA application_id=" + std::to_string(application_id) + ";";
  sql += "PRAGMA user_version=" + std::to_string(format) + ";";
  for (const char* table : schema_of(format)) sql += std::string(table) + ";";
  return connection_->execute(sql.c_str());
}

Status SnapshotWriter::prepare(Position position, const Layout& layout) {
  const RootRow root{position.commits, position.link, {}, {}};
  auto rows = RowWriter::prepare(*connection_, root, layout.log_row_bytes_max);
  if (!rows) return std::move(rows).error();
  rows_ = *std::move(rows);
  if (!has_blocks(layout.format)) {
    return connection_->prepare_all({{&put_cell_, "INSERT INTO cells VALUES(?, ?, ?, ?)"}});
  }
  auto blocks = BlockWriter::prepare(*connection_, layout.block_bytes);
  if (!blocks) return std::move(blocks).error();
  blocks_ = *std::move(blocks);
  return {};
}

Status SnapshotWriter::space(const SpaceRow& row) {
  SpaceRow& kept = spaces_[row.id] = row;
  kept.cells = {};
  return {};
}

// Ends the run of the current space, and gives each space up to `space` a run of its own.
Status SnapshotWriter::move_to(std::int64_t space, BlockWriter& blocks) {
  while (current_ < space) {
    if (auto status = current_ == 0 ? Status() : blocks.end_run({}); !status) return status;
    const auto next = spaces_.upper_bound(current_);
    current_ = next == spaces_.end() ? space : next->first;
    if (next != spaces_.end()) blocks.begin_run(next->second, {});
  }
  return {};
}

Status SnapshotWriter::cell(std::int64_t space, std::string_view key, std::string_view bytes) {
  if (on_cell) on_cell();
  if (blocks_) {
    if (auto status = move_to(space, *blocks_); !status) return status;
    return blocks_->add(key, bytes);
  }
  bytes = cell_for_earlier_release(key, bytes);
  const std::int64_t checksum = cell_checksum(space, key, bytes);
  spaces_.at(space).cells.add(checksum);
  return put_cell_.bind(1, space).bind_blob(2, key).bind(3, checksum).bind_blob(4, bytes).run();
}

Status SnapshotWriter::record(std::int64_t space, RecordKind kind, std::string_view bytes) {
  append_record(records_[space], kind, bytes);
  return {};
}

Status SnapshotWriter::end() {
  if (auto status = blocks_ ? move_to(INT64_MAX, *blocks_) : Status(); !status) return status;
  for (const auto& [space, records] : records_) {
    if (auto status = rows_.append_log(space, records); !status) return status;
  }
  for (const auto& [id, row] : spaces_) {
    if (auto status = rows_.put_space(row); !status) return status;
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
