// A file beside the databases, through SQLite's VFS: so that it is on the simulated disks, too.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/result.h"

namespace rejoin::node::sqlite {

class File {
 public:
  // One to be written is made where there is none, for its owner alone. `vfs` outlives it.
  static Result<std::unique_ptr<File>> open_to_write(sqlite3_vfs* vfs, const std::string& path);
  // Null where there is none.
  static Result<std::unique_ptr<File>> open_to_read(sqlite3_vfs* vfs, const std::string& path);
  ~File();
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  Result<std::string> read_all();
  Result<std::string> read(std::size_t from, std::size_t size);  // zeros beyond the end
  // `disk_full` or `io`; some of it may be written then.
  Status write(std::string_view bytes, std::size_t at);
  // Zeros from the end of what was written up to there.
  Status extend(std::size_t from, std::size_t to);
  Status truncate(std::size_t size);
  Status sync();
  // `io` when the file that was opened to write has its name no longer: whoever starts here again
  // would find nothing of what is written.
  Status check_name() const;

 private:
  File(sqlite3_vfs* vfs, std::string path) : vfs_(vfs), path_(std::move(path)) {}
  int open(int flags);
  Status outcome(const char* what, int code) const;
  sqlite3_file* get() { return reinterpret_cast<sqlite3_file*>(file_.data()); }

  sqlite3_vfs* const vfs_;
  const std::string path_;
  const char* name_ = nullptr;  // in the form that xOpen wants; must outlive the file
  std::uint64_t number_ = 0;    // of the file on its disk; 0: unknown
  std::vector<char> file_;      // sqlite3_file and whatever the VFS keeps after it
};

// False where the files of a VFS are its own affair, as those of a simulated disk are.
bool has_real_files(sqlite3_vfs* vfs);
// False for one that is empty, too.
Result<bool> has_contents(sqlite3_vfs* vfs, const std::string& path);
// Where there is such a file.
Status remove_file(sqlite3_vfs* vfs, const std::string& path);
// move_into_place() and sync_directory() through a VFS. SQLite has no calls for them: a VFS without
// real files provides the system calls "rename" and "sync_directory".
using RenameCall = int (*)(sqlite3_vfs* vfs, const char* from, const char* to);
using SyncDirectoryCall = int (*)(sqlite3_vfs* vfs);
Status sync_names(sqlite3_vfs* vfs, const std::string& directory);
Status move_file(sqlite3_vfs* vfs, const std::string& written, const std::string& path);
// `disk_full` where the disk of this file has less left than what writing it anew takes for a
// while; it says both.
Status check_room(sqlite3_vfs* vfs, const std::string& path, std::uint64_t wanted);

}  // namespace rejoin::node::sqlite
