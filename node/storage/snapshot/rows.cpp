#include "storage/snapshot/rows.h"

#include <string>
#include <utility>

namespace rejoin::node::sqlite {

Result<RowWriter> RowWriter::prepare(Connection& connection, const RootRow& root,
                                     std::size_t row_bytes_max) {
  RowWriter writer;
  writer.connection_ = &connection;
  writer.root_ = root;
  writer.row_bytes_max_ = row_bytes_max;
  const auto last_lsn = connection.query_integer("SELECT max(lsn) FROM log");
  if (!last_lsn) return last_lsn.error();
  writer.last_lsn_ = *last_lsn;
  const Status prepared = connection.prepare_all({
      {&writer.put_log_, "INSERT INTO log VALUES(?, ?, ?, ?, ?)"},
      {&writer.update_space_,
       "UPDATE spaces SET replica = ?3, last_time = ?4, cells = ?5, cells_sum = ?6, "
       "state_hash = ?7, header = ?8, checksum = ?9 WHERE id = ?1 AND name = ?2"},
      {&writer.put_space_, "REPLACE INTO spaces VALUES(?, ?, ?, ?, ?, ?, ?, ?, ?)"},
      {&writer.put_root_, "REPLACE INTO root VALUES(1, ?, ?, ?, ?, ?, ?, ?)"},
  });
  if (!prepared) return prepared.error();
  return writer;
}

Status RowWriter::append_log(std::int64_t space, std::string_view records) {
  while (!records.empty()) {
    const std::string_view piece = records.substr(0, row_bytes_max_);
    records.remove_prefix(piece.size());
    const bool more = !records.empty();
    const std::int64_t checksum = log_checksum(++last_lsn_, space, more, piece);
    root_.log.add(checksum);
    put_log_.bind(1, last_lsn_).bind(2, space).bind(3, more ? 1 : 0);
    if (auto status = put_log_.bind_blob(4, piece).bind(5, checksum).run(); !status) return status;
  }
  return {};
}

Status RowWriter::put_space(const SpaceRow& row) {
  const std::int64_t checksum = row.checksum();
  const std::string hash = row.state_hash ? encode_hash(*row.state_hash) : std::string();
  root_.spaces.add(checksum);
  const auto run = [&](Statement& put) {
    put.bind(1, row.id)
        .bind_text(2, row.name)
        .bind_blob(
            3, {reinterpret_cast<const char*>(row.replica.bytes.data()), row.replica.bytes.size()})
        .bind(4, static_cast<std::int64_t>(row.last_time.value))
        .bind(5, row.cells.rows)
        .bind(6, static_cast<std::int64_t>(row.cells.sum))
        .bind_blob(7, hash)
        .bind_blob(8, row.header)
        .bind(9, checksum);
    if (!row.state_hash) put.bind_null(7);
    return put.run();
  };
  // REPLACE would also rewrite a page of the index for a name that has not changed.
  if (auto status = run(update_space_); !status) return status;
  return sqlite3_changes(connection_->handle()) > 0 ? Status() : run(put_space_);
}

Status RowWriter::put_root() {
  return put_root_.bind(1, root_.commits)
      .bind(2, static_cast<std::int64_t>(root_.link))
      .bind(3, root_.log.rows)
      .bind(4, static_cast<std::int64_t>(root_.log.sum))
      .bind(5, root_.spaces.rows)
      .bind(6, static_cast<std::int64_t>(root_.spaces.sum))
      .bind(7, root_.checksum())
      .run();
}

}  // namespace rejoin::node::sqlite
