#include "storage/snapshot/update.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "storage/snapshot/block_merger.h"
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

Status write_changes(Connection& connection, const Changes& changes, Position until,
                     const Layout& layout, const BlockMerger::Pause& pause) {
  auto root = read_root(connection);
  if (!root) return std::move(root).error();
  root->commits = until.commits;
  root->link = until.link;
  const auto stored = read_spaces(connection, *root);
  if (!stored) return stored.error();
  auto spaces = changes.apply(*stored, connection.path());
  if (!spaces) return std::move(spaces).error();

  std::set<std::int64_t> without_log;
  for (std::size_t i = 0; i < stored->size(); ++i) {
    const auto& [row, changed, is_dropped] = (*spaces)[i];
    if (is_dropped || changed != nullptr) root->spaces.remove((*stored)[i].checksum());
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
  Status status;
  let_readers_in([&] { status = create_journal(vfs, connection.path()); });
  // Zeroing freed pages would double the writes. Erasure writes a new file instead.
  if (status) {
    status = connection.execute(
        "PRAGMA synchronous=FULL;PRAGMA secure_delete=OFF;PRAGMA temp_store=MEMORY;BEGIN "
        "IMMEDIATE");
  }
  if (status) {
    status = write_changes(connection, changes, until, layout, [&] { let_readers_in([] {}); });
  }
  // Readers wait for COMMIT. Most of its writes are therefore synced before.
  if (status && has_real_files(vfs)) {
    const int code = sqlite3_db_cacheflush(connection.handle());
    if (code != SQLITE_OK) return connection.error(code);
    let_readers_in([&] { status = connection.sync(); });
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
