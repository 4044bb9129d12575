#include "rejoin/node/replace_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <random>
#include <system_error>

namespace rejoin::node {
namespace {

Error file_error(const char* what, int reason, const std::string& path) {
  const bool is_full = reason == ENOSPC || reason == EDQUOT || reason == EFBIG;
  return make_error(is_full ? ErrorCode::disk_full : ErrorCode::io,
                    std::string(what) + ": " + std::strerror(reason), path);
}

Error not_replaced(int reason, const std::string& path) {
  return file_error("cannot be written and was left unchanged", reason, path);
}

// 0, or the reason why not.
int write_synced(int file, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(file, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return errno;
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  // EINVAL: there is nothing to sync, as for a pipe.
  return ::fsync(file) == 0 || errno == EINVAL ? 0 : errno;
}

int write_and_close(int file, std::string_view bytes) {
  const int reason = write_synced(file, bytes);
  // A network file system may say only now that there was no room.
  if (::close(file) != 0 && errno != EINTR && reason == 0) return errno;
  return reason;
}

// A name beside it that nobody else uses.
std::string name_beside(const std::string& path) {
  char suffix[16];
  std::snprintf(suffix, sizeof suffix, ".new-%08x", std::random_device{}());
  return path + suffix;
}

// Where a link leads, also when there is nothing yet.
std::string end_of_links(const std::string& path) {
  constexpr int links_max = 40;  // as many as the system follows
  std::error_code code;
  std::filesystem::path place = path;
  for (int i = 0; i < links_max && std::filesystem::is_symlink(place, code); ++i) {
    place = place.parent_path() / std::filesystem::read_symlink(place, code);
  }
  return place.string();
}

}  // namespace

Status replace_file(const std::string& path, std::string_view contents, Readers readers) {
  const std::string place = end_of_links(path);
  struct stat former {};
  const bool is_there = ::stat(place.c_str(), &former) == 0;
  if (is_there && S_ISDIR(former.st_mode)) return not_replaced(EISDIR, path);
  if (is_there && !S_ISREG(former.st_mode)) {
    const int file = ::open(place.c_str(), O_WRONLY | O_CLOEXEC);
    const int reason = file < 0 ? errno : write_and_close(file, contents);
    return reason == 0 ? Status() : Status(not_replaced(reason, path));
  }

  const std::string written = name_beside(place);
  const mode_t mode = readers == Readers::owner ? 0600 : 0666;
  const int file = ::open(written.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  if (file < 0) return not_replaced(errno, path);
  if (is_there) {
    // Only root can give a file away; anybody else's becomes theirs.
    [[maybe_unused]] const int given = ::fchown(file, former.st_uid, former.st_gid);
    if (readers == Readers::as_before) (void)::fchmod(file, former.st_mode & 07777);
  }
  if (const int reason = write_and_close(file, contents); reason != 0) {
    ::unlink(written.c_str());
    return not_replaced(reason, path);
  }
  auto moved = move_into_place(written, place);
  if (!moved) ::unlink(written.c_str());
  return moved;
}

Status move_into_place(const std::string& written, const std::string& path) {
  if (std::rename(written.c_str(), path.c_str()) != 0) return not_replaced(errno, path);
  const std::string folder = std::filesystem::path(path).parent_path().string();
  return sync_directory(folder);
}

Status sync_directory(const std::string& directory) {
  const std::string path = directory.empty() ? "." : directory;
  const int file = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (file < 0 && errno == EACCES) return {};
  if (file < 0) return file_error("cannot open the directory to fsync it", errno, path);
  int reason = 0;
  do {
    reason = ::fsync(file) == 0 ? 0 : errno;
  } while (reason == EINTR);
  ::close(file);  // nothing was written through it
  if (reason == 0 || reason == EINVAL || reason == ENOTSUP || reason == ENOSYS) return {};
  return file_error("cannot fsync the directory", reason, path);
}

}  // namespace rejoin::node
