// A VFS that queues writes, fsyncs and removals, and performs them later in the same order.
//
// A connection that threads share under a lock can then write without holding that lock during an
// fsync. Its reads see the queued changes. At any moment, the files are as a crash of the process
// at an earlier moment would have left them.
#pragma once

#include <sqlite3.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>

#include "rejoin/crdt/result.h"

namespace rejoin::node::sqlite {

// For one connection and one transaction. The connection must be closed first.
class DeferringVfs {
 public:
  // `path` is for errors.
  DeferringVfs(sqlite3_vfs* base, std::string path);
  ~DeferringVfs();
  DeferringVfs(const DeferringVfs&) = delete;
  DeferringVfs& operator=(const DeferringVfs&) = delete;

  sqlite3_vfs* get() { return &registered_.vfs; }

  // Until this call, changes are performed at once.
  void begin();
  // Performs the queued changes; another thread may use the connection meanwhile. After a failure,
  // all further changes and flushes fail.
  Status flush();
  // Drops the queued changes. All further reads and changes fail.
  void abandon();

 private:
  struct Calls;  // what SQLite calls
  struct Registered {
    sqlite3_vfs vfs;
    DeferringVfs* owner;
  };
  struct Change {
    enum class Kind : std::uint8_t { write, truncate, sync, remove };
    Kind kind;
    std::shared_ptr<sqlite3_file> file;  // which stays open until its last change is performed
    sqlite3_int64 number = 0;            // the offset, size or flags
    std::string bytes = {};              // or the path to remove
  };

  int submit(Change change);
  int perform(const Change& change) const;
  // These two require `mutex_`.
  int read(sqlite3_file* file, char* out, int size, sqlite3_int64 offset) const;
  int size_of(sqlite3_file* file, sqlite3_int64* size) const;

  sqlite3_vfs* const base_;
  const std::string path_;
  const std::string name_;
  Registered registered_;

  std::mutex flush_mutex_;
  std::mutex mutex_;  // never held during a queued change
  bool is_deferring_ = false;
  bool is_abandoned_ = false;
  std::deque<Change> queue_;  // the first may be in progress
  std::size_t queued_bytes_ = 0;
  Status failure_;
};

}  // namespace rejoin::node::sqlite
