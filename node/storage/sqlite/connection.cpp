#include "storage/sqlite/connection.h"

#include <cerrno>
#include <cstring>

#include "storage/sqlite/encrypting_vfs.h"
#include "storage/sqlite/file.h"
#include "storage/sqlite/lock.h"

namespace rejoin::node::sqlite {
namespace {

// What SQLite says, with the operating system's words where there are some.
std::string words_of(sqlite3* db, int code) {
  std::string words = db != nullptr ? sqlite3_errmsg(db) : sqlite3_errstr(code);
  const int system_error = db != nullptr ? sqlite3_system_errno(db) : 0;
  const int primary = code & 0xFF;
  if (system_error != 0 && (primary == SQLITE_IOERR || primary == SQLITE_CANTOPEN)) {
    words += " (";
    words += std::strerror(system_error);
    words += ")";
  }
  return words;
}

Error error_of(sqlite3* db, int code, const std::string& path) {
  if (is_out_of_space(code, db == nullptr ? 0 : sqlite3_system_errno(db))) {
    return no_room_left(path);
  }
  switch (code & 0xFF) {
    case SQLITE_ERROR:  // our statements are right: the file does not fit them
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
    case SQLITE_CONSTRAINT:  // a row that the store's own bookkeeping says is not there
      return make_error(ErrorCode::corrupt, "the store is damaged: " + words_of(db, code), path);
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
      if (const std::string why = why_no_locks(path); !why.empty()) return no_locks(why, path);
      return make_error(
          ErrorCode::busy,
          "the store is open in another process; stop that process, or use another directory",
          path);
    case SQLITE_TOOBIG:
      return make_error(ErrorCode::limit_exceeded,
                        "a row would be larger than SQLite allows: " + words_of(db, code), path);
    default:
      if (code == SQLITE_IOERR_CORRUPTFS) {
        return make_error(ErrorCode::corrupt, "the file system is damaged: " + words_of(db, code),
                          path);
      }
      return make_error(ErrorCode::io, "the store cannot be used: " + words_of(db, code), path);
  }
}

}  // namespace

bool is_out_of_space(int code, int system_error) {
  if ((code & 0xFF) == SQLITE_FULL) return true;
  if ((code & 0xFF) != SQLITE_IOERR) return false;
  return system_error == ENOSPC || system_error == EDQUOT || system_error == EFBIG;
}

Error no_room_left(const std::string& path) {
  return make_error(ErrorCode::disk_full,
                    "no disk space left for the store; free some space on this disk. No "
                    "acknowledged write is lost, and writing resumes automatically",
                    path);
}

// ---- Statement ----

Statement& Statement::bind(int parameter, std::int64_t value) {
  const int code = sqlite3_bind_int64(statement_.get(), parameter, value);
  if (code != SQLITE_OK) bind_error_ = code;
  return *this;
}

Statement& Statement::bind_blob(int parameter, std::string_view bytes) {
  // A null pointer would bind NULL rather than an empty blob.
  const int code = bytes.empty() ? sqlite3_bind_zeroblob(statement_.get(), parameter, 0)
                                 : sqlite3_bind_blob64(statement_.get(), parameter, bytes.data(),
                                                       bytes.size(), SQLITE_STATIC);
  if (code != SQLITE_OK) bind_error_ = code;
  return *this;
}

Statement& Statement::bind_text(int parameter, std::string_view text) {
  const int code =
      sqlite3_bind_text64(statement_.get(), parameter, text.data() != nullptr ? text.data() : "",
                          text.size(), SQLITE_STATIC, SQLITE_UTF8);
  if (code != SQLITE_OK) bind_error_ = code;
  return *this;
}

Statement& Statement::bind_null(int parameter) {
  const int code = sqlite3_bind_null(statement_.get(), parameter);
  if (code != SQLITE_OK) bind_error_ = code;
  return *this;
}

Result<bool> Statement::step() {
  if (bind_error_ != SQLITE_OK) {
    Error error = connection_->error(bind_error_);
    reset();
    return error;
  }
  const int code = sqlite3_step(statement_.get());
  if (code == SQLITE_ROW) return true;
  if (code == SQLITE_DONE) {
    reset();
    return false;
  }
  Error error = connection_->error(code);
  reset();
  return error;
}

Status Statement::run() {
  auto row = step();
  reset();
  if (!row.ok()) return std::move(row).error();
  return {};
}

void Statement::reset() {
  sqlite3_reset(statement_.get());
  bind_error_ = SQLITE_OK;
}

std::int64_t Statement::integer(int column) const {
  return sqlite3_column_int64(statement_.get(), column);
}

std::string_view Statement::bytes(int column) const {
  const void* data = sqlite3_column_blob(statement_.get(), column);
  if (data == nullptr) return {};
  return {static_cast<const char*>(data),
          static_cast<std::size_t>(sqlite3_column_bytes(statement_.get(), column))};
}

bool Statement::is_null(int column) const {
  return sqlite3_column_type(statement_.get(), column) == SQLITE_NULL;
}
bool Statement::is_integer(int column) const {
  return sqlite3_column_type(statement_.get(), column) == SQLITE_INTEGER;
}
bool Statement::is_blob(int column) const {
  return sqlite3_column_type(statement_.get(), column) == SQLITE_BLOB;
}
bool Statement::is_text(int column) const {
  return sqlite3_column_type(statement_.get(), column) == SQLITE_TEXT;
}

// ---- Connection ----

Result<std::unique_ptr<Connection>> Connection::open(const std::string& path, int flags,
                                                     const std::string& vfs) {
  sqlite3* db = nullptr;
  const int code = sqlite3_open_v2(path.c_str(), &db, flags, vfs.empty() ? nullptr : vfs.c_str());
  if (code != SQLITE_OK) {
    Error error = error_of(db, code, path);
    sqlite3_close(db);
    return error;
  }
  sqlite3_extended_result_codes(db, 1);
  return std::unique_ptr<Connection>(new Connection(db, path));
}

Result<std::unique_ptr<Connection>> Connection::open_in(const std::string& directory,
                                                        const std::string& path, int flags,
                                                        const std::string& vfs) {
  sqlite3_vfs* const base = sqlite3_vfs_find(vfs.empty() ? nullptr : vfs.c_str());
  REJOIN_TRY_ASSIGN(auto encryption, EncryptingVfs::of_directory(directory, base));
  auto connection = open(path, flags, encryption ? encryption->get()->zName : vfs);
  if (connection) (*connection)->encryption_ = std::move(encryption);
  return connection;
}

Connection::Connection(sqlite3* db, std::string path) : db_(db), path_(std::move(path)) {}

Connection::~Connection() { sqlite3_close(db_); }

sqlite3_vfs* Connection::vfs() const {
  sqlite3_vfs* vfs = nullptr;
  sqlite3_file_control(db_, "main", SQLITE_FCNTL_VFS_POINTER, static_cast<void*>(&vfs));
  return vfs;
}

Status Connection::sync() {
  sqlite3_file* file = nullptr;
  sqlite3_file_control(db_, "main", SQLITE_FCNTL_FILE_POINTER, &file);
  errno = 0;
  const int code = file->pMethods->xSync(file, SQLITE_SYNC_NORMAL);
  if (code == SQLITE_OK) return {};
  const int reason = errno;
  if (is_out_of_space(code, reason)) return no_room_left(path_);
  const std::string why = reason != 0 ? std::strerror(reason) : sqlite3_errstr(code & 0xFF);
  return make_error(ErrorCode::io, "cannot fsync the file: " + why + "; check the disk", path_);
}

Status Connection::execute(const char* sql) {
  const int code = sqlite3_exec(db_, sql, nullptr, nullptr, nullptr);
  if (code != SQLITE_OK) return error(code);
  return {};
}

Result<Statement> Connection::prepare(const char* sql) {
  sqlite3_stmt* statement = nullptr;
  const int code = sqlite3_prepare_v3(db_, sql, -1, SQLITE_PREPARE_PERSISTENT, &statement, nullptr);
  if (code != SQLITE_OK) return error(code);
  Statement out;
  out.statement_.reset(statement);
  out.connection_ = this;
  return out;
}

Status Connection::prepare_all(
    std::initializer_list<std::pair<Statement*, const char*>> statements) {
  for (const auto& [statement, sql] : statements) {
    auto prepared = prepare(sql);
    if (!prepared) return std::move(prepared).error();
    *statement = *std::move(prepared);
  }
  return {};
}

Result<std::int64_t> Connection::query_integer(const char* sql) {
  auto statement = prepare(sql);
  if (!statement.ok()) return std::move(statement).error();
  auto row = statement->step();
  if (!row.ok()) return std::move(row).error();
  return *row ? statement->integer(0) : 0;
}

Result<std::string> Connection::query_text(const char* sql) {
  auto statement = prepare(sql);
  if (!statement.ok()) return std::move(statement).error();
  auto row = statement->step();
  if (!row.ok()) return std::move(row).error();
  return *row ? std::string(statement->bytes(0)) : std::string();
}

Status Connection::scrub() {
  sqlite3_vfs* const vfs = this->vfs();
  auto pages = query_integer("PRAGMA page_count");
  if (!pages.ok()) return std::move(pages).error();
  auto page_bytes = query_integer("PRAGMA page_size");
  if (!page_bytes.ok()) return std::move(page_bytes).error();
  // The copy, and the write-ahead log by which it comes back.
  const std::uint64_t wanted = 2 * static_cast<std::uint64_t>(*pages * *page_bytes);
  if (auto room = check_room(vfs, path_, wanted); !room.ok()) return room;

  const std::string copy = path_ + ".copy";
  if (auto status = remove_file(vfs, copy); !status.ok()) return status;
  auto status = take_back_from(vfs, copy);
  if (auto removed = remove_file(vfs, copy); status.ok()) status = removed;
  if (!status.ok()) return status;
  const int code =
      sqlite3_wal_checkpoint_v2(db_, "main", SQLITE_CHECKPOINT_TRUNCATE, nullptr, nullptr);
  return code == SQLITE_OK ? Status() : Status(error(code));
}

// VACUUM alone would put its copy wherever the system keeps temporary files.
Status Connection::take_back_from(sqlite3_vfs* vfs, const std::string& copy) {
  {
    auto file = File::open_to_write(vfs, copy);  // with its permissions
    if (!file.ok()) return std::move(file).error();
  }
  auto vacuum = prepare("VACUUM INTO ?");
  if (!vacuum.ok()) return std::move(vacuum).error();
  if (auto status = vacuum->bind_text(1, copy).run(); !status.ok()) return status;
  auto from = Connection::open(copy, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, vfs->zName);
  if (!from.ok()) return std::move(from).error();
  sqlite3_backup* backup = sqlite3_backup_init(db_, "main", (*from)->handle(), "main");
  if (backup == nullptr) return error(sqlite3_errcode(db_));
  (void)sqlite3_backup_step(backup, -1);
  const int code = sqlite3_backup_finish(backup);
  return code == SQLITE_OK ? Status() : Status(error(code));
}

Error Connection::error(int code) const { return error_of(db_, code, path_); }

Error Connection::corrupt(std::string what) const {
  return make_error(ErrorCode::corrupt, "the store is damaged: " + std::move(what), path_);
}

}  // namespace rejoin::node::sqlite
