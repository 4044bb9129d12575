#include "storage/snapshot/snapshot.h"

#include <utility>

namespace rejoin::node::sqlite {

Result<std::unique_ptr<SnapshotWriter>> SnapshotWriter::open(sqlite3_vfs* vfs,
                                                             const std::string& path,
                                                             Position position,
                                                             std::size_t row_bytes_max) {
  std::unique_ptr<SnapshotWriter> writer(new SnapshotWriter(vfs, path, position, row_bytes_max));
  if (auto status = writer->prepare(); !status.ok()) return std::move(status).error();
  return writer;
}

SnapshotWriter::~SnapshotWriter() {
  close();
  (void)remove_file(vfs_, written_path());
}

void SnapshotWriter::close() {
  for (Statement* statement : {&put_space_, &put_log_, &put_cell_}) *statement = Statement();
  connection_.reset();
}

Status SnapshotWriter::prepare() {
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
      "BEGIN IMMEDIATE;";
  sql += "PRAGMA application_id=" + std::to_string(application_id) + ";";
  sql += "PRAGMA user_version=" + std::to_string(format_version) + ";";
  for (const char* table : schema) sql += std::string(table) + ";";
  if (auto status = connection_->execute(sql.c_str()); !status.ok()) return status;
  const std::pair<Statement*, const char*> statements[] = {
      {&put_space_, "INSERT INTO spaces VALUES(?, ?, ?, ?, ?, ?, ?, ?, ?)"},
      {&put_log_, "INSERT INTO log VALUES(?, ?, ?, ?, ?)"},
      {&put_cell_, "INSERT INTO cells VALUES(?, ?, ?, ?)"},
  };
  for (const auto& [statement, text] : statements) {
    auto prepared = connection_->prepare(text);
    if (!prepared.ok()) return std::move(prepared).error();
    *statement = *std::move(prepared);
  }
  return {};
}

Status SnapshotWriter::space(const SpaceRow& row) {
  SpaceRow& kept = spaces_[row.id] = row;
  kept.cells = {};
  return {};
}

Status SnapshotWriter::cell(std::int64_t space, std::string_view key, std::string_view bytes) {
  const std::int64_t checksum = cell_checksum(space, key, bytes);
  spaces_.at(space).cells.add(checksum);
  return put_cell_.bind(1, space).bind_blob(2, key).bind(3, checksum).bind_blob(4, bytes).run();
}

Status SnapshotWriter::record(std::int64_t space, RecordKind kind, std::string_view bytes) {
  append_record(records_[space], kind, bytes);
  return {};
}

Status SnapshotWriter::write_log(std::int64_t space, std::string_view records) {
  while (!records.empty()) {
    const std::string_view piece = records.substr(0, row_bytes_max_);
    records.remove_prefix(piece.size());
    const bool more = !records.empty();
    const std::int64_t number = root_.log.rows + 1;
    const std::int64_t checksum = log_checksum(number, space, more, piece);
    auto status = put_log_.bind(1, number)
                      .bind(2, space)
                      .bind(3, more ? 1 : 0)
                      .bind_blob(4, piece)
                      .bind(5, checksum)
                      .run();
    if (!status.ok()) return status;
    root_.log.add(checksum);
  }
  return {};
}

Status SnapshotWriter::end() {
  for (const auto& [space, records] : records_) {
    if (auto status = write_log(space, records); !status.ok()) return status;
  }
  for (const auto& [id, row] : spaces_) {
    const std::int64_t checksum = row.checksum();
    const std::string hash = row.state_hash ? encode_hash(*row.state_hash) : std::string();
    put_space_.bind(1, id)
        .bind_text(2, row.name)
        .bind_blob(
            3, {reinterpret_cast<const char*>(row.replica.bytes.data()), row.replica.bytes.size()})
        .bind(4, static_cast<std::int64_t>(row.last_time.value))
        .bind(5, row.cells.rows)
        .bind(6, static_cast<std::int64_t>(row.cells.sum))
        .bind_blob(7, hash)
        .bind_blob(8, row.header)
        .bind(9, checksum);
    if (!row.state_hash) put_space_.bind_null(7);
    if (auto status = put_space_.run(); !status.ok()) return status;
    root_.spaces.add(checksum);
  }
  auto put_root = connection_->prepare("INSERT INTO root VALUES(1, ?, ?, ?, ?, ?, ?, ?)");
  if (!put_root.ok()) return std::move(put_root).error();
  auto status = put_root->bind(1, root_.commits)
                    .bind(2, static_cast<std::int64_t>(root_.link))
                    .bind(3, root_.log.rows)
                    .bind(4, static_cast<std::int64_t>(root_.log.sum))
                    .bind(5, root_.spaces.rows)
                    .bind(6, static_cast<std::int64_t>(root_.spaces.sum))
                    .bind(7, root_.checksum())
                    .run();
  return status.ok() ? connection_->execute("COMMIT") : status;
}

Status SnapshotWriter::finish() {
  // Through the descriptor that wrote it: a write-back error is reported to that one, at the latest
  // by its close(), which SQLite ignores. A descriptor opened afterwards would sync successfully.
  if (auto status = connection_->sync(); !status.ok()) return status;
  close();
  return move_file(vfs_, written_path(), path_);
}

}  // namespace rejoin::node::sqlite
