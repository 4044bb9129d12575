// A VFS that encrypts databases, their journals and logs, and temporary files. Other files, such as
// the commit logs, pass through it unchanged. See docs/internals/encryption.md.
//
// A file is a sequence of units, each sealed on its own. Units end where SQLite's own units of
// recovery do, so a torn write damages nothing that it would not damage in a plain file.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/encryption/keyring.h"

namespace rejoin::node::sqlite {

class Connection;

// It has no shared memory, so a database in WAL mode needs an exclusive lock. Its files must be
// closed before it is destroyed.
class EncryptingVfs {
 public:
  static constexpr std::int64_t page_bytes = 4096;  // of every database
  static constexpr std::int64_t stored_page_bytes = page_bytes + Cipher::overhead;

  EncryptingVfs(sqlite3_vfs* base, CipherPtr cipher);
  ~EncryptingVfs();
  EncryptingVfs(const EncryptingVfs&) = delete;
  EncryptingVfs& operator=(const EncryptingVfs&) = delete;

  // Null if the directory is not encrypted, or if `base` has no real files.
  static Result<std::unique_ptr<EncryptingVfs>> of_directory(const std::string& directory,
                                                             sqlite3_vfs* base);
  // Null for any other kind of VFS.
  static const Cipher* cipher_in(sqlite3_vfs* vfs);
  // The number of the first page that is not authentic, if the database is encrypted. O(file).
  // SQLite's integrity check reports such a page like a failed read.
  static std::optional<std::int64_t> find_damaged_page(const Connection& connection);

  sqlite3_vfs* get() { return &registered_.vfs; }

 private:
  struct Registered {
    sqlite3_vfs vfs;
    EncryptingVfs* owner;
  };

  static int open(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags, int* out);

  sqlite3_vfs* const base_;
  const CipherPtr cipher_;
  const std::string name_;
  Registered registered_;
};

}  // namespace rejoin::node::sqlite
