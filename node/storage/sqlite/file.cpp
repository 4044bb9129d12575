#include "storage/sqlite/file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <utility>

#include "rejoin/node/replace_file.h"
#include "storage/sqlite/connection.h"

namespace rejoin::node::sqlite {
namespace {

// Of a read or write. SQLite's own are of a page at most, and its VFS keeps 17 bits of the size.
constexpr std::size_t piece_bytes = 64u << 10;

std::string megabytes(std::uint64_t bytes) {
  const std::uint64_t tenths = (bytes / 50'000 + 1) / 2;
  return std::to_string(tenths / 10) + '.' + std::to_string(tenths % 10) + " MB";
}

// 0 where there is none.
std::uint64_t number_of(const std::string& path) {
  struct stat found {};
  return ::stat(path.c_str(), &found) == 0 ? found.st_ino : 0;
}

RenameCall own_rename(sqlite3_vfs* vfs) {
  if (vfs->iVersion < 3 || vfs->xGetSystemCall == nullptr) return nullptr;
  return reinterpret_cast<RenameCall>(vfs->xGetSystemCall(vfs, "rename"));
}

}  // namespace

int File::open(int flags) {
  // xOpen wants an absolute name that sqlite3_create_filename made.
  std::vector<char> full(static_cast<std::size_t>(vfs_->mxPathname) + 1);
  const int code =
      vfs_->xFullPathname(vfs_, path_.c_str(), static_cast<int>(full.size()), full.data());
  if ((code & 0xFF) != SQLITE_OK) return code;
  name_ = sqlite3_create_filename(full.data(), "", "", 0, nullptr);
  if (name_ == nullptr) return SQLITE_NOMEM;
  file_.assign(static_cast<std::size_t>(vfs_->szOsFile), 0);
  int out_flags = 0;
  // The one kind of file that a VFS keeps and that SQLite names freely.
  return vfs_->xOpen(vfs_, name_, get(), flags | SQLITE_OPEN_SUPER_JOURNAL, &out_flags);
}

File::~File() {
  if (!file_.empty() && get()->pMethods != nullptr) get()->pMethods->xClose(get());
  sqlite3_free_filename(const_cast<char*>(name_));
}

Result<std::unique_ptr<File>> File::open_to_write(sqlite3_vfs* vfs, const std::string& path) {
  if (has_real_files(vfs)) {
    const int made = ::open(path.c_str(), O_RDONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (made >= 0) ::close(made);  // any failure shows below
  }
  std::unique_ptr<File> file(new File(vfs, path));
  const int code = file->open(SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE);
  if (auto status = file->outcome("cannot be opened for writing", code); !status.ok()) {
    return std::move(status).error();
  }
  if (has_real_files(vfs)) file->number_ = number_of(path);
  return file;
}

Result<std::unique_ptr<File>> File::open_to_read(sqlite3_vfs* vfs, const std::string& path) {
  const Result<bool> is_there = has_contents(vfs, path);
  if (!is_there.ok()) return is_there.error();
  if (!*is_there) return std::unique_ptr<File>();
  std::unique_ptr<File> file(new File(vfs, path));
  const int code = file->open(SQLITE_OPEN_READONLY);
  if (auto status = file->outcome("cannot be opened", code); !status.ok()) {
    return std::move(status).error();
  }
  return file;
}

Result<std::string> File::read_all() {
  sqlite3_int64 size = 0;
  if (auto status = outcome("cannot be read", get()->pMethods->xFileSize(get(), &size));
      !status.ok()) {
    return std::move(status).error();
  }
  return read(0, static_cast<std::size_t>(size));
}

Result<std::string> File::read(std::size_t from, std::size_t size) {
  std::string bytes(size, '\0');
  for (std::size_t at = 0; at < bytes.size(); at += piece_bytes) {
    const auto count = static_cast<int>(std::min(piece_bytes, bytes.size() - at));
    const int code =
        get()->pMethods->xRead(get(), bytes.data() + at, count,
                               static_cast<sqlite3_int64>(from) + static_cast<sqlite3_int64>(at));
    if (code == SQLITE_IOERR_SHORT_READ) break;  // it was cut off meanwhile; the rest are zeros
    if (auto status = outcome("cannot be read", code); !status.ok()) {
      return std::move(status).error();
    }
  }
  return bytes;
}

Status File::write(std::string_view bytes, std::size_t at) {
  while (!bytes.empty()) {
    const std::string_view piece = bytes.substr(0, piece_bytes);
    const int code = get()->pMethods->xWrite(get(), piece.data(), static_cast<int>(piece.size()),
                                             static_cast<sqlite3_int64>(at));
    if (auto status = outcome("cannot be written", code); !status.ok()) return status;
    bytes.remove_prefix(piece.size());
    at += piece.size();
  }
  return {};
}

Status File::extend(std::size_t from, std::size_t to) {
  // Page by page: Linux keeps as one what was written at once, and counts all of it as written
  // again whenever a part of it changes.
  constexpr std::size_t page_bytes = 4096;
  const std::size_t step = has_real_files(vfs_) ? page_bytes : piece_bytes;
  const std::string zeros(std::min(step, to - from), '\0');
  while (from < to) {
    const std::size_t count = std::min(to, (from / step + 1) * step) - from;
    if (auto status = write(std::string_view(zeros).substr(0, count), from); !status.ok()) {
      return status;
    }
    from += count;
  }
  return {};
}

Status File::truncate(std::size_t size) {
  return outcome("cannot be truncated",
                 get()->pMethods->xTruncate(get(), static_cast<sqlite3_int64>(size)));
}

Status File::sync() {
  return outcome("cannot be synced", get()->pMethods->xSync(get(), SQLITE_SYNC_NORMAL));
}

Status File::check_name() const {
  if (number_ == 0 || number_of(path_) == number_) return {};
  return make_error(
      ErrorCode::io,
      "the store's files were removed or moved while the node was running, so a restart would lose "
      "its data; move them back, or export the data with `rejoin get` before stopping the node",
      path_);
}

Status File::outcome(const char* what, int code) const {
  if (code == SQLITE_OK) return {};
  const int system_error =
      vfs_->xGetLastError == nullptr ? 0 : vfs_->xGetLastError(vfs_, 0, nullptr);
  if (is_out_of_space(code, system_error)) return no_room_left(path_);
  std::string message = std::string("the file ") + what + ": " + sqlite3_errstr(code & 0xFF);
  if (system_error != 0) message += std::string(" (") + std::strerror(system_error) + ")";
  return make_error(ErrorCode::io, message + "; check the disk", path_);
}

bool has_real_files(sqlite3_vfs* vfs) { return own_rename(vfs) == nullptr; }

Result<bool> has_contents(sqlite3_vfs* vfs, const std::string& path) {
  const auto unknown = [&](const std::string& reason) {
    return make_error(ErrorCode::io, "cannot check whether the file exists: " + reason, path);
  };
  // SQLite's own VFS reports every failure of stat() as a missing file.
  struct stat found {};
  if (has_real_files(vfs)) {
    if (::stat(path.c_str(), &found) == 0) return found.st_size > 0 || !S_ISREG(found.st_mode);
    if (errno == ENOENT || errno == ENOTDIR) return false;
    return unknown(std::strerror(errno));
  }
  int exists = 0;
  const int code = vfs->xAccess(vfs, path.c_str(), SQLITE_ACCESS_EXISTS, &exists);
  if (code != SQLITE_OK) return unknown(sqlite3_errstr(code & 0xFF));
  return exists != 0;
}

Status remove_file(sqlite3_vfs* vfs, const std::string& path) {
  const int code = vfs->xDelete(vfs, path.c_str(), 0);
  if (code == SQLITE_OK || code == SQLITE_IOERR_DELETE_NOENT) return {};
  return make_error(ErrorCode::io, "the file cannot be removed; check the disk", path);
}

Status sync_names(sqlite3_vfs* vfs, const std::string& directory) {
  if (has_real_files(vfs)) return sync_directory(directory);
  const auto call = reinterpret_cast<SyncDirectoryCall>(vfs->xGetSystemCall(vfs, "sync_directory"));
  if (call == nullptr || call(vfs) == SQLITE_OK) return {};
  return make_error(ErrorCode::io, "cannot fsync the directory; check the disk", directory);
}

Status move_file(sqlite3_vfs* vfs, const std::string& written, const std::string& path) {
  const RenameCall call = own_rename(vfs);
  if (call == nullptr) return move_into_place(written, path);
  if (call(vfs, written.c_str(), path.c_str()) == SQLITE_OK) {
    return sync_names(vfs, path.substr(0, path.rfind('/')));
  }
  return make_error(ErrorCode::io, "the file cannot be replaced; check the disk", path);
}

Status check_room(sqlite3_vfs* vfs, const std::string& path, std::uint64_t wanted) {
  struct statvfs disk {};
  if (!has_real_files(vfs) || ::statvfs(path.c_str(), &disk) != 0) return {};
  const std::uint64_t left = std::uint64_t{disk.f_bavail} * disk.f_frsize;
  if (wanted <= left) return {};
  return make_error(ErrorCode::disk_full,
                    "rewriting the file temporarily requires " + megabytes(wanted) +
                        ", but its disk has only " + megabytes(left) +
                        " left; free some disk space",
                    path);
}

}  // namespace rejoin::node::sqlite
