#include "storage/snapshot/update.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <set>
#include <utility>
#include <vector>

#include "storage/snapshot/block_merger.h"
#include "storage/snapshot/row_reader.h"
#include "storage/snapshot/rows.h"
#include "storage/snapshot/scan.h"

namespace rejoin::node::sqlite {
namespace {

std::string directory_of(const std::string& path) {
  return std::filesystem::path(path).parent_path();
}

// SQLite would create the journal itself, but it ignores a failure to sync the directory. A power
// loss could then leave a half-updated database without its journal.
Status create_journal(sqlite3_vfs* vfs, const std::string& database) {
  if (auto file = File::open_to_write(vfs, journal_path(database)); !file) return file.error();
  return sync_names(vfs, directory_of(database));
}

// Deletes the log rows of these spaces. Each is verified first: a row whose `space` is damaged
// would otherwise disappear together with its part of the sum.
Status delete_logs(Connection& connection, const std::set<std::int64_t>& spaces, RootRow& root) {
  Statement select, remove;
  Status status = connection.prepare_all({
      {&select, "SELECT lsn, space, more, records, checksum FROM log"},
      {&remove, "DELETE FROM log WHERE lsn = ?"},
  });
  while (status) {
    const Result<bool> found = select.step();
    if (!found) return found.error();
    if (!*found) break;
    const std::int64_t lsn = select.integer(0);
    const std::int64_t space = select.integer(1);
    if (!spaces.contains(space)) continue;
    const std::int64_t checksum = select.integer(4);
    if (checksum != log_checksum(lsn, space, select.integer(2) != 0, select.bytes(3))) {
      return connection.corrupt("log row " + std::to_string(lsn) + " fails its checksum");
    }
    root.log.remove(checksum);
    status = remove.bind(1, lsn).run();
  }
  return status;
}

// Converts formats 5 and 6.
Status update_format(Connection& connection) {
  const auto format = connection.query_integer("PRAGMA user_version");
  if (!format || *format == format_version) return format;
  std::string sql = "PRAGMA user_version=" + std::to_string(format_version);
  if (*format < first_indexed_version) {
    for (const char* index : table_indexes) sql += std::string(";") + index;
  }
  return connection.execute(sql.c_str());
}

// The rows that `changes` drop, replace or add, by id. It removes the old ones from `root`.
Result<std::vector<ChangedRows::Row>> changed_rows(Connection& connection, const Changes& changes,
                                                   RootRow& root, const BlockMerger::Pause& pause) {
  auto reader = RowReader::prepare(connection);
  if (!reader) return std::move(reader).error();
  auto stored = reader->spaces_named(changes.affected_names(), root, pause);
  if (!stored) return std::move(stored).error();
  const auto last_id = connection.query_integer("SELECT max(id) FROM spaces");
  if (!last_id) return last_id.error();
  ChangedRows changed(changes);
  std::vector<ChangedRows::Row> rows;
  for (SpaceRow& row : *stored) {
    root.spaces.remove(row.checksum());
    rows.push_back(changed.apply_to(std::move(row)));
  }
  auto added = changed.added(*last_id, connection.path());
  if (!added) return added;
  std::ranges::move(*added, std::back_inserter(rows));
  return rows;
}

Status write_changes(Connection& connection, const Changes& changes, Position until,
                     const Layout& layout, const BlockMerger::Pause& pause) {
  auto root = read_root(connection);
  if (!root) return std::move(root).error();
  root->commits = until.commits;
  root->link = until.link;
  auto spaces = changed_rows(connection, changes, *root, pause);
  if (!spaces) return std::move(spaces).error();

  std::set<std::int64_t> without_log;
  for (const auto& [row, changed, is_dropped] : *spaces) {
    if (is_dropped || (changed != nullptr && changed->has_checkpoint)) without_log.insert(row.id);
  }
  if (auto status = delete_logs(connection, without_log, *root); !status) return status;

  auto rows = RowWriter::prepare(connection, *root, layout.log_row_bytes_max);
  if (!rows) return std::move(rows).error();
  auto blocks = BlockMerger::prepare(connection, layout.block_bytes);
  if (!blocks) return std::move(blocks).error();
  for (auto& [row, changed, is_dropped] : *spaces) {
    Status status;
    if (is_dropped) {
      const std::string sql = "DELETE FROM spaces WHERE id = " + std::to_string(row.id);
      status = blocks->remove_all(row.id, pause);
      if (status) status = connection.execute(sql.c_str());
    } else if (changed != nullptr) {
      status = blocks->merge(row, changed->cells, pause);
      if (status) status = rows->append_log(row.id, changed->records);
      if (status) status = rows->put_space(row);
    }
    if (!status) return status;
    pause();
  }
  return rows->put_root();
}

}  // namespace

std::string journal_path(const std::string& database) { return database + "-journal"; }

Result<std::unique_ptr<Connection>> open_without_journal(sqlite3_vfs* vfs,
                                                         const std::string& path) {
  const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE;
  auto connection = Connection::open(path, flags, vfs->zName);
  if (!connection) return connection;
  // SQLite rolls a journal back at the first read.
  const Status read = (*connection)
                          ->execute(
                              "PRAGMA mmap_size=0;PRAGMA cell_size_check=ON;PRAGMA "
                              "trusted_schema=OFF;PRAGMA user_version");
  if (!read) return read.error();
  const auto journal = File::open_to_read(vfs, journal_path(path));
  if (!journal) return journal.error();
  if (*journal == nullptr) return connection;
  // It leaves behind a journal that does not start with its header, and also one that it fails to
  // stat. Only the first kind may be removed.
  const Result<std::string> contents = (*journal)->read_all();
  if (!contents) return contents.error();
  if (!contents->empty() && contents->front() != '\0') {
    return make_error(ErrorCode::io, "cannot roll back an interrupted update; check the disk",
                      path);
  }
  Status removed = remove_file(vfs, journal_path(path));
  if (removed) removed = sync_names(vfs, directory_of(path));
  if (!removed) return removed.error();
  return connection;
}

Result<std::uint64_t> update_snapshot(sqlite3_vfs* vfs, Connection& connection,
                                      const Changes& changes, Position until, const Layout& layout,
                                      const LetReadersIn& let_readers_in) {
  const auto page_bytes = connection.query_integer("PRAGMA page_size");
  if (!page_bytes) return page_bytes.error();
  // If a reader meets an I/O error, SQLite rolls the transaction back. The rest of the update must
  // then not be written without one.
  bool is_rolled_back = false;
  const auto pause_for = [&](const std::function<void()>& work) {
    let_readers_in(work);
    if (connection.in_transaction() || std::exchange(is_rolled_back, true)) return;
    (void)connection.execute("PRAGMA query_only=ON");
  };
  Status status;
  let_readers_in([&] { status = create_journal(vfs, connection.path()); });
  // Zeroing freed pages would double the writes. Erasure writes a new file instead.
  if (status) {
    status = connection.execute(
        "PRAGMA synchronous=FULL;PRAGMA secure_delete=OFF;PRAGMA temp_store=MEMORY;BEGIN "
        "IMMEDIATE");
  }
  if (status) status = update_format(connection);
  if (status) {
    status = write_changes(connection, changes, until, layout, [&] { pause_for([] {}); });
  }
  // Readers wait for COMMIT. Most of its writes are therefore synced before.
  if (status && has_real_files(vfs)) {
    const int code = sqlite3_db_cacheflush(connection.handle());
    if (code != SQLITE_OK) return connection.error(code);
    pause_for([&] { status = connection.sync(); });
  }
  if (is_rolled_back) {
    return make_error(ErrorCode::io, "a failed read interrupted an update; check the disk",
                      connection.path());
  }
  if (status) status = connection.execute("COMMIT");
  // Removing the journal is the commit point.
  if (status) let_readers_in([&] { status = sync_names(vfs, directory_of(connection.path())); });
  if (!status) return std::move(status).error();  // closing the connection rolls back
  int pages = 0;
  int highest = 0;
  sqlite3_db_status(connection.handle(), SQLITE_DBSTATUS_CACHE_WRITE, &pages, &highest, 0);
  return static_cast<std::uint64_t>(pages * *page_bytes);
}

}  // namespace rejoin::node::sqlite
