#include "storage/sqlite/file_hold.h"

#include <algorithm>
#include <filesystem>
#include <limits>
#include <utility>

#include "storage/sqlite/encrypting_vfs.h"

namespace rejoin::node::sqlite {

Result<StoreFile> FileHold::begin(Connection& connection) {
  const auto fold_after = connection.query_integer("PRAGMA wal_autocheckpoint");
  const auto pages = connection.query_integer("PRAGMA page_count");
  const auto page_bytes = connection.query_integer("PRAGMA page_size");
  for (const auto* answer : {&fold_after, &pages, &page_bytes}) {
    if (!answer->ok()) return answer->error();
  }
  sqlite3* const db = connection.handle();
  const int code =
      sqlite3_wal_checkpoint_v2(db, "main", SQLITE_CHECKPOINT_TRUNCATE, nullptr, nullptr);
  if (code != SQLITE_OK) return connection.error(code);
  fold_after_ = static_cast<int>(*fold_after);
  log_pages_max_ = static_cast<int>(std::min<std::int64_t>(*pages + log_bytes_max / *page_bytes,
                                                           std::numeric_limits<int>::max()));
  connection_ = &connection;
  sqlite3_wal_hook(db, &FileHold::after_commit, this);  // instead of SQLite's own
  const std::int64_t stored_page_bytes =
      EncryptingVfs::cipher_in(connection.vfs()) ? EncryptingVfs::stored_page_bytes : *page_bytes;
  return StoreFile{std::filesystem::path(connection.path()).filename(),
                   static_cast<std::uint64_t>(*pages * stored_page_bytes)};
}

int FileHold::after_commit(void* self, sqlite3*, const char*, int log_pages) {
  auto& hold = *static_cast<FileHold*>(self);
  if (log_pages > hold.log_pages_max_) hold.end();
  return SQLITE_OK;
}

void FileHold::end() {
  if (connection_ == nullptr) return;
  // The next commit folds the log into the file.
  sqlite3_wal_autocheckpoint(std::exchange(connection_, nullptr)->handle(), fold_after_);
}

}  // namespace rejoin::node::sqlite
