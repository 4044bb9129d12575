// Keeps a second process, and a second store of this one, from a directory.
#pragma once

#include <string>

#include "rejoin/crdt/result.h"

namespace rejoin::node::sqlite {

class Lock {
 public:
  Lock() = default;
  Lock(Lock&& other) noexcept;
  Lock& operator=(Lock&& other) noexcept;
  ~Lock();

  // Of a file that stays as long as the store does. `busy` when another has it; `io` on a file
  // system without locks. One that writes makes the file where there is none, and keeps all others
  // out; readers only keep out those who write.
  static Result<Lock> take(const std::string& path, bool writes);

 private:
  int file_ = -1;
};

// SQLite says that a database is locked, too, when the file system has no locks. This finds out, by
// a file beside it that it makes and removes: why there are none, or empty.
std::string why_no_locks(const std::string& database);

Error no_locks(const std::string& why, const std::string& path);

}  // namespace rejoin::node::sqlite
