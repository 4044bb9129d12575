// Converts the store of an earlier release to the present format.
#include <utility>

#include "storage/disk_store.h"

namespace rejoin::node::sqlite {

// Converts formats 1 and 2 to format 3: the database takes in SQLite's log, and becomes a snapshot.
Status DiskStore::end_write_ahead_log() {
  sqlite3_db_config(connection_->handle(), SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 0, nullptr);
  auto mode = connection_->query_text("PRAGMA journal_mode=DELETE");
  if (!mode.ok()) return std::move(mode).error();
  if (*mode != "delete") {
    return make_error(ErrorCode::io,
                      "cannot migrate the store's write-ahead log (journal mode " + *mode +
                          "); check the disk, and try again",
                      path_);
  }
  const std::string sql =
      "PRAGMA synchronous=FULL;PRAGMA user_version=" + std::to_string(last_version_without_blocks);
  if (auto status = connection_->execute(sql.c_str()); !status.ok()) return status;
  format_ = last_version_without_blocks;
  return {};
}

// Converts formats 3 to 5, whose commit logs are the same.
Status DiskStore::migrate() {
  release();
  SnapshotJob job = next_snapshot();
  job.on_cell = [this] { report_migration(SqliteOptions::MigrationStep::converting, 1); };
  return write_snapshot_now(job);
}

}  // namespace rejoin::node::sqlite
