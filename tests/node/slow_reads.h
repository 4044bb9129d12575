// A disk whose reads take as long as a test wants: SQLite's default VFS with a hook.
#pragma once

#include <sqlite3.h>

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

namespace rejoin {

// While one exists, `before_read` runs before each read from a file that SQLite has opened since.
class SlowReads {
 public:
  explicit SlowReads(std::function<void()> before_read) {
    state().before_read = std::move(before_read);
    state().real = sqlite3_vfs_find(nullptr);
    vfs_ = *state().real;
    vfs_.zName = "slow-reads";
    vfs_.pNext = nullptr;
    vfs_.xOpen = open;
    sqlite3_vfs_register(&vfs_, 1);
  }
  ~SlowReads() {
    sqlite3_vfs_unregister(&vfs_);
    sqlite3_vfs_register(state().real, 1);
  }
  SlowReads(const SlowReads&) = delete;
  SlowReads& operator=(const SlowReads&) = delete;

 private:
  struct Methods {
    sqlite3_io_methods hooked;  // first, so that a file's pointer to it leads to this object
    const sqlite3_io_methods* real;
  };
  struct State {
    std::function<void()> before_read;
    sqlite3_vfs* real = nullptr;
    std::mutex mutex;
    std::map<const sqlite3_io_methods*, Methods> methods;
  };
  static State& state() {
    static State only;
    return only;
  }

  static int open(sqlite3_vfs* /*vfs*/, sqlite3_filename name, sqlite3_file* file, int flags,
                  int* out_flags) {
    const int outcome = state().real->xOpen(state().real, name, file, flags, out_flags);
    if (outcome != SQLITE_OK || file->pMethods == nullptr) return outcome;
    Methods methods{*file->pMethods, file->pMethods};
    methods.hooked.xRead = read;
    const std::lock_guard guard(state().mutex);
    file->pMethods = &state().methods.try_emplace(methods.real, methods).first->second.hooked;
    return outcome;
  }
  static int read(sqlite3_file* file, void* bytes, int count, sqlite3_int64 offset) {
    state().before_read();
    return reinterpret_cast<const Methods*>(file->pMethods)
        ->real->xRead(file, bytes, count, offset);
  }

  sqlite3_vfs vfs_{};
};

}  // namespace rejoin
