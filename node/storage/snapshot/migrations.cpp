// How a store goes from one format to another, in its place.
#include <algorithm>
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

// Converts formats 3 and 4, whose commit logs are the same. If that fails, for example on a full
// disk, the store still works, and the next snapshot converts it.
void DiskStore::migrate() {
  SnapshotJob job = next_snapshot();
  job.on_cell = [this] { report_migration(SqliteOptions::MigrationStep::converting, 1); };
  note(write_snapshot_now(job));
}

// Release 0.2.0 must refuse the store before the first commit of a catalog or a segment is durable.
Status DiskStore::convert_to_format_6() {
  release();
  if (auto status = write_snapshot_now(next_snapshot(catalog_format_version)); !status) {
    return status;
  }
  if (looks_up_names()) spaces_.clear();
  return {};
}

Status DiskStore::downgrade(std::int64_t format) {
  if (auto status = ensure_loaded(); !status.ok()) return status;
  if (format == format_version && wanted_format() == format_version) return close();
  end_snapshot(true);
  if (reader_) std::exchange(reader_, nullptr)->close();
  SnapshotJob job = next_snapshot(std::max(format, last_version_without_blocks));
  job.is_downgrade = true;
  if (auto status = write_snapshot_now(job); !status.ok()) return status;
  if (auto status = log_->clear(); !status.ok()) return status;
  loaded_ = false;
  log_.reset();
  for (std::size_t i = 0; i < commit_files; ++i) {
    (void)remove_file(vfs_, commits_path(options_.directory, i));
  }
  return format == last_version_with_log ? downgrade_to_format_2() : acknowledge(true, true);
}

// A snapshot of format 3 that has all commits is a store of format 2 but for two numbers. They
// change last, in one transaction: until then the first release refuses the store.
Status DiskStore::downgrade_to_format_2() {
  const std::string acknowledged =
      Acknowledged{.commits = last_.commits, .boot = boot_, .uncertain = uncertain()}
          .encode_for_format_2();
  Status status = acknowledged_->write(acknowledged, 0);
  if (status.ok()) status = acknowledged_->truncate(acknowledged.size());
  if (status.ok()) status = acknowledged_->sync();
  if (status.ok()) status = connect();
  if (!status.ok()) return status;
  auto root = read_root(*connection_);
  if (!root.ok()) return std::move(root).error();
  root->link = static_cast<std::uint64_t>(root->log.rows);  // the number of the last of them
  const std::string sql =
      "PRAGMA synchronous=EXTRA;BEGIN IMMEDIATE;UPDATE root SET last_lsn=" +
      std::to_string(root->link) + ", checksum=" + std::to_string(root->checksum()) +
      ";PRAGMA user_version=" + std::to_string(last_version_with_log) + ";COMMIT";
  status = connection_->execute(sql.c_str());
  connection_.reset();
  return status;
}

}  // namespace rejoin::node::sqlite
