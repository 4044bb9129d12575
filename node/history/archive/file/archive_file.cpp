// Opening the file of an archive.
#include "history/archive/file/archive_file.h"

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include "base/may_exist.h"
#include "rejoin/node/replace_file.h"
#include "storage/sqlite/file.h"

namespace rejoin::node::history {
namespace {

constexpr std::int64_t application_id = 0x524A4831;  // "RJH1"
constexpr std::int64_t format_version = 4;
constexpr std::int64_t version_without_erasures = 3;
constexpr std::size_t cache_bytes_min = 512U << 10;
constexpr unsigned transactions_per_resize = 16;
constexpr const char* schema =
    "CREATE TABLE spaces(id INTEGER PRIMARY KEY, name TEXT, age INTEGER, bytes INTEGER, begins "
    "INTEGER, swept INTEGER);"
    "CREATE TABLE writers(id INTEGER PRIMARY KEY, space INTEGER, replica BLOB);"
    "CREATE TABLE chunks(id INTEGER PRIMARY KEY, space INTEGER, checksum INTEGER, bytes BLOB);"
    "CREATE TABLE spans(writer INTEGER, last INTEGER, first INTEGER, chunk INTEGER, time INTEGER, "
    "link BLOB, seen BLOB, PRIMARY KEY(writer, last)) WITHOUT ROWID;"
    "CREATE TABLE gaps(writer INTEGER, last INTEGER, first INTEGER, chunk INTEGER, "
    "PRIMARY KEY(writer, last)) WITHOUT ROWID;"
    "CREATE TABLE stale(writer INTEGER PRIMARY KEY, first INTEGER, next INTEGER);"
    "CREATE TABLE cuts(writer INTEGER PRIMARY KEY, last INTEGER, link BLOB, anew INTEGER, unseen "
    "BLOB);"
    "CREATE TABLE touched(place INTEGER, chunk INTEGER, PRIMARY KEY(place, chunk)) WITHOUT ROWID;";

constexpr const char* schema_of_erasures =
    "CREATE TABLE erasures(space INTEGER, id TEXT, depth INTEGER, place BLOB, version BLOB, time "
    "INTEGER, next INTEGER, PRIMARY KEY(space, id)) WITHOUT ROWID;";

// Release 0.2.0 ignores these, so they do not change the format. Its files lack them, and a backup
// in S3 lacks the indexes.
constexpr const char* additions =
    "CREATE TABLE IF NOT EXISTS unfilled(space INTEGER PRIMARY KEY, missing INTEGER, since "
    "INTEGER);"
    "CREATE INDEX IF NOT EXISTS spaces_by_name ON spaces(name);"
    "CREATE INDEX IF NOT EXISTS writers_by_space ON writers(space);"
    "CREATE INDEX IF NOT EXISTS gaps_by_chunk ON gaps(chunk);"
    "CREATE INDEX IF NOT EXISTS states_by_chunk ON states(chunk);"
    "CREATE INDEX IF NOT EXISTS open_erasures ON erasures(space) WHERE next IS NOT NULL;";

// For a file that must not change. A temporary table hides the stored one of the same name.
constexpr const char* indexed_copies =
    "PRAGMA query_only=OFF;"
    "CREATE TEMP TABLE spaces AS SELECT * FROM main.spaces;"
    "CREATE TEMP TABLE writers AS SELECT * FROM main.writers;"
    "CREATE INDEX temp.spaces_by_name ON spaces(name);"
    "CREATE INDEX temp.writers_by_space ON writers(space);"
    "PRAGMA query_only=ON";

sqlite3_vfs* vfs_of(const ArchiveOptions& options) {
  return sqlite3_vfs_find(options.vfs.empty() ? nullptr : options.vfs.c_str());
}

// SQLite takes a log for that of any database that it lies beside. Without it the database is as it
// was when its log was last copied back, and what is missing since comes from other members.
Status fit_files(const ArchiveOptions& options) {
  const std::string path = archive_path(options.directory);
  const std::string log = path + "-wal";
  std::string verdict;
  for (const bool with_log : {true, false}) {
    if (!with_log) {
      if (!may_exist(log)) break;
      if (auto moved = move_into_place(log, unused_log_path(options.directory)); !moved.ok())
        return moved;
    }
    const int flags = SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE | SQLITE_OPEN_READWRITE;
    auto connection = sqlite::Connection::open_in(options.directory, path, flags, options.vfs);
    if (!connection.ok()) return std::move(connection).error();
    sqlite3_db_config((*connection)->handle(), SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
    auto locked = (*connection)->execute("PRAGMA locking_mode=EXCLUSIVE");
    if (!locked.ok()) return locked;
    auto checked = (*connection)->query_text("PRAGMA quick_check(1)");
    if (checked.ok() && *checked == "ok") return {};
    if (!checked.ok() && checked.error().code != ErrorCode::corrupt) return checked.error();
    verdict = checked.ok() ? *checked : checked.error().message;
  }
  return make_error(ErrorCode::corrupt, "the history is damaged: " + verdict, path);
}

}  // namespace

Result<std::unique_ptr<ArchiveFile>> ArchiveFile::open(const ArchiveOptions& options) {
  auto file = std::make_unique<ArchiveFile>();
  if (auto connected = file->connect(options); !connected.ok()) return std::move(connected).error();
  REJOIN_TRY(file->add_indexes(options.read_only));
  REJOIN_TRY(file->prepare(options.read_only));
  file->resize_cache();
  if (options.read_only) return file;
  // The database and its log may be new. SQLite ignores a failure of its own directory sync.
  if (auto synced = sqlite::sync_names(vfs_of(options), options.directory); !synced.ok()) {
    return std::move(synced).error();
  }
  return file;
}

Status ArchiveFile::connect(const ArchiveOptions& options) {
  const std::string path = archive_path(options.directory);
  if (options.read_only && !may_exist(path)) {
    return make_error(ErrorCode::not_found,
                      "this node keeps no history: " + path + " does not exist", options.directory);
  }
  if (options.in_doubt && may_exist(path)) {
    if (auto fits = fit_files(options); !fits.ok()) return fits;
  }
  if (!options.read_only) {
    auto file = sqlite::File::open_to_write(vfs_of(options), path);  // with its permissions
    if (!file.ok()) return std::move(file).error();
  }
  const int flags = SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE | SQLITE_OPEN_READWRITE |
                    (options.read_only ? 0 : SQLITE_OPEN_CREATE);
  auto opened = sqlite::Connection::open_in(options.directory, path, flags, options.vfs);
  if (!opened.ok()) return std::move(opened).error();
  connection = *std::move(opened);
  cache_bytes_max_ = options.cache_bytes;
  const std::string cache = "PRAGMA cache_spill=-" + std::to_string(options.cache_bytes >> 10);
  // The lock is taken with the first read. The log's index, and what SQLite puts aside, are kept in
  // memory: files for these would lie in /var/tmp.
  std::vector<const char*> settings = {"PRAGMA locking_mode=EXCLUSIVE", "PRAGMA mmap_size=0",
                                       "PRAGMA cell_size_check=ON",     cache.c_str(),
                                       "PRAGMA trusted_schema=OFF",     "PRAGMA temp_store=MEMORY"};
  if (options.read_only) {
    settings.push_back("PRAGMA query_only=ON");
  } else {
    // What the last commits before a crash have written may be gone afterwards: the store's log has
    // it still. Archive::sync() syncs.
    settings.insert(settings.end(), {"PRAGMA journal_mode=WAL", "PRAGMA synchronous=NORMAL"});
  }
  for (const char* setting : settings) {
    if (auto status = connection->execute(setting); !status.ok()) return status;
  }
  auto id = connection->query_integer("PRAGMA application_id");
  auto version = connection->query_integer("PRAGMA user_version");
  auto objects = connection->query_integer("SELECT count(*) FROM sqlite_schema");
  for (const auto* answer : {&id, &version, &objects}) {
    if (!answer->ok()) return answer->error();
  }
  if (*objects == 0 && !options.read_only) {
    const std::string sql =
        "BEGIN IMMEDIATE;PRAGMA application_id=" + std::to_string(application_id) +
        ";PRAGMA user_version=" + std::to_string(format_version) + ";" + schema + States::schema +
        schema_of_erasures + additions + "COMMIT";
    return connection->execute(sql.c_str());
  }
  if (*id != application_id) return connection->corrupt("this is not a Rejoin history database");
  if (*version == version_without_erasures) {
    if (options.read_only) return {};  // it asks for none
    const std::string sql = std::string("BEGIN IMMEDIATE;") + schema_of_erasures +
                            "PRAGMA user_version=" + std::to_string(format_version) + ";COMMIT";
    return connection->execute(sql.c_str());
  }
  if (*version != format_version) {
    return make_error(
        ErrorCode::unsupported_version,
        "the history has format " + std::to_string(*version) + ", but this release uses format " +
            std::to_string(format_version) +
            (*version < format_version ? "; move the file elsewhere, and the node will fetch the "
                                         "events from other members that keep the history"
                                       : "; a newer release wrote it, so run that release"),
        path);
  }
  return {};
}

Status ArchiveFile::add_indexes(bool read_only) {
  REJOIN_TRY_ASSIGN(
      const std::int64_t has_last,
      connection->query_integer("SELECT count(*) FROM sqlite_schema WHERE name = 'open_erasures'"));
  if (has_last > 0) return {};
  if (read_only) return connection->execute(indexed_copies);
  const Status added = in_transaction([&] { return connection->execute(additions); });
  // A node must start on a full disk. Without indexes it is only slower.
  return !added && added.error().code == ErrorCode::disk_full ? Status() : added;
}

Status ArchiveFile::prepare(bool read_only) {
  auto opened = States::open(*connection);
  if (!opened.ok()) return std::move(opened).error();
  states = *std::move(opened);
  statements = std::make_unique<ArchiveStatements>();
  ArchiveStatements& s = *statements;
  const std::pair<sqlite::Statement*, const char*> wanted[] = {
      {&s.space, "SELECT id, age, bytes, begins, swept FROM spaces WHERE name = ?"},
      {&s.writers, "SELECT id, replica FROM writers WHERE space = ? ORDER BY id"},
      {&s.put_space, "INSERT INTO spaces VALUES(NULL, ?, 0, 0, 0, 0)"},
      {&s.set_policy, "UPDATE spaces SET age = ?, bytes = ? WHERE id = ?"},
      {&s.set_base, "UPDATE spaces SET begins = ? WHERE id = ?"},
      {&s.set_swept, "UPDATE spaces SET swept = ? WHERE id = ?"},
      {&s.put_writer, "INSERT INTO writers VALUES(?, ?, ?)"},
      {&s.put_chunk, "INSERT INTO chunks VALUES(?, ?, ?, ?)"},
      {&s.put_span, "INSERT INTO spans VALUES(?, ?, ?, ?, ?, ?, ?)"},
      {&s.put_gap, "INSERT INTO gaps VALUES(?, ?, ?, ?)"},
      {&s.put_stale, "INSERT OR REPLACE INTO stale VALUES(?, ?, ?)"},
      {&s.put_cut, "INSERT OR REPLACE INTO cuts VALUES(?, ?, ?, ?, ?)"},
      {&s.put_touched, "INSERT OR IGNORE INTO touched VALUES(?, ?)"},
      {&s.last_span,
       "SELECT first, last, chunk, time, link, seen FROM spans WHERE writer = ? "
       "ORDER BY last DESC LIMIT 1"},
      {&s.last_gap, "SELECT last FROM gaps WHERE writer = ? ORDER BY last DESC LIMIT 1"},
      {&s.spans,
       "SELECT first, last, chunk, time, link, seen FROM spans WHERE writer = ? AND "
       "last >= ? ORDER BY last LIMIT 1"},
      {&s.seen_span,
       "SELECT last FROM spans WHERE writer = ? AND last < ? AND seen IS NOT NULL "
       "ORDER BY last DESC LIMIT 1"},
      // Times have no sign: those that SQLite takes for negative are the latest.
      {&s.span_until,
       "SELECT last FROM spans WHERE writer = ?1 AND (time < 0, time) <= (?2 < 0, ?2) "
       "ORDER BY last DESC LIMIT 1"},
      {&s.gaps, "SELECT first, last, chunk FROM gaps WHERE writer = ? ORDER BY last"},
      {&s.stale, "SELECT first, next FROM stale WHERE writer = ?"},
      {&s.cut, "SELECT last, link, anew, unseen FROM cuts WHERE writer = ?"},
      {&s.chunk, "SELECT space, checksum, bytes FROM chunks WHERE id = ?"},
      {&s.touched,
       "SELECT chunk FROM touched WHERE place = ? AND chunk >= ? ORDER BY chunk LIMIT ?"},
      {&s.last_before,
       "SELECT chunk FROM touched WHERE place = ? AND chunk < ? ORDER BY chunk DESC LIMIT 1"},
      {&s.is_touched, "SELECT count(*) FROM touched WHERE place = ? AND chunk = ?"},
      {&s.drop_chunk, "DELETE FROM chunks WHERE id = ?"},
      {&s.drop_span, "DELETE FROM spans WHERE writer = ? AND last = ?"},
      {&s.drop_gap, "DELETE FROM gaps WHERE writer = ? AND last = ?"},
      {&s.drop_stale, "DELETE FROM stale WHERE writer = ?"},
      {&s.drop_cut, "DELETE FROM cuts WHERE writer = ?"},
      {&s.drop_touched, "DELETE FROM touched WHERE place = ? AND chunk = ?"},
      {&s.change_chunk, "UPDATE chunks SET checksum = ?, bytes = ? WHERE id = ?"},
      {&s.change_span, "UPDATE spans SET link = ?, seen = ? WHERE writer = ? AND last = ?"},
      {&s.narrow_gap, "UPDATE gaps SET first = ? WHERE writer = ? AND last = ?"},
      {&s.move_gaps, "UPDATE gaps SET chunk = ? WHERE chunk = ?"},
  };
  for (const auto& [statement, sql] : wanted) {
    auto prepared = connection->prepare(sql);
    if (!prepared.ok()) return std::move(prepared).error();
    *statement = *std::move(prepared);
  }
  if (read_only) return {};  // the file may have no table of erasures
  return connection->prepare_all(
      {{&s.erasures,
        "SELECT space, id, depth, place, version, time, next FROM erasures WHERE space = ?"}});
}

Result<std::vector<std::string>> ArchiveFile::read_names(sqlite::Statement& query) {
  std::vector<std::string> names;
  while (true) {
    REJOIN_TRY_ASSIGN(const bool exists, query.step());
    if (!exists) return names;
    names.emplace_back(query.bytes(0));
  }
}

Status ArchiveFile::in_transaction(const std::function<Status()>& write) {
  if (auto status = connection->execute("BEGIN IMMEDIATE"); !status.ok()) return status;
  auto status = write();
  if (status.ok()) status = connection->execute("COMMIT");
  if (!status.ok() && connection->in_transaction()) (void)connection->execute("ROLLBACK");
  if (++transactions_ % transactions_per_resize == 0) resize_cache();
  return status;
}

// Most of the file is chunks, which are rarely read twice. The cache need only hold the indexes.
// If this fails, it keeps its size.
void ArchiveFile::resize_cache() {
  const auto file_bytes = connection->query_integer(
      "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size");
  if (!file_bytes.ok()) return;
  const std::size_t wanted = std::max(static_cast<std::size_t>(*file_bytes) / 6, cache_bytes_min);
  const std::size_t kibibytes = std::min(wanted, cache_bytes_max_) >> 10;
  (void)connection->execute(("PRAGMA cache_size=-" + std::to_string(kibibytes)).c_str());
}

}  // namespace rejoin::node::history
