#include "storage/sqlite/lock.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace rejoin::node::sqlite {

Lock::Lock(Lock&& other) noexcept : file_(std::exchange(other.file_, -1)) {}

Lock& Lock::operator=(Lock&& other) noexcept {
  std::swap(file_, other.file_);
  return *this;
}

Lock::~Lock() {
  if (file_ >= 0) ::close(file_);
}

Result<Lock> Lock::take(const std::string& path, bool writes) {
  Lock lock;
  lock.file_ = ::open(path.c_str(), O_CLOEXEC | (writes ? O_RDWR | O_CREAT : O_RDONLY), 0600);
  if (lock.file_ < 0) {
    if (!writes && errno == ENOENT) return lock;  // who writes would have made it
    return make_error(ErrorCode::io,
                      std::string("the file cannot be opened: ") + std::strerror(errno) +
                          (writes ? "; the node needs write access: check the mount options and "
                                    "permissions, or choose another directory"
                                  : ""),
                      path);
  }
  int outcome;
  do {
    outcome = ::flock(lock.file_, (writes ? LOCK_EX : LOCK_SH) | LOCK_NB);
  } while (outcome != 0 && errno == EINTR);
  if (outcome == 0) return lock;
  if (errno != EWOULDBLOCK) return no_locks(std::strerror(errno), path);
  return make_error(
      ErrorCode::busy,
      "the store is open in another process; stop that process, or use another directory", path);
}

std::string why_no_locks(const std::string& database) {
  std::string probe = database + ".lock-XXXXXX";
  const int file = ::mkostemp(probe.data(), O_CLOEXEC);
  if (file < 0) return {};  // nothing can be found out here
  struct flock whole {};
  whole.l_type = F_WRLCK;
  whole.l_whence = SEEK_SET;
  const bool is_locked = ::fcntl(file, F_SETLK, &whole) == 0;
  const int reason = errno;
  ::close(file);
  ::unlink(probe.c_str());
  return is_locked ? std::string() : std::strerror(reason);
}

Error no_locks(const std::string& why, const std::string& path) {
  return make_error(ErrorCode::io,
                    "this file system does not support locks (" + why +
                        "), so a second process could open the store; mount it with locking "
                        "enabled, or use a directory on a local disk",
                    path);
}

}  // namespace rejoin::node::sqlite
