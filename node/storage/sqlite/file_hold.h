// Keeps the file of an open database as it is for a while.
#pragma once

#include <cstdint>

#include "storage/sqlite/connection.h"
#include "storage/sqlite_storage.h"

namespace rejoin::node::sqlite {

// For another process that copies the file. What is written meanwhile waits in the write-ahead log,
// whose frames until now are in the file then. Not movable; used as the connection is.
class FileHold {
 public:
  FileHold() = default;
  FileHold(const FileHold&) = delete;
  FileHold& operator=(const FileHold&) = delete;

  // Ends by itself when the log has become larger than the file by `log_bytes_max`. The connection
  // must be closed, or end() called, before this goes.
  Result<StoreFile> begin(Connection& connection);
  bool is_held() const { return connection_ != nullptr; }
  void end();  // also before the file is written anew

  static constexpr std::int64_t log_bytes_max = 256 << 20;

 private:
  static int after_commit(void* self, sqlite3* db, const char* name, int log_pages);

  Connection* connection_ = nullptr;
  int log_pages_max_ = 0;
  int fold_after_ = 0;  // pages of the log: what applies while nothing is held
};

}  // namespace rejoin::node::sqlite
