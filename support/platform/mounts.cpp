#include "platform/mounts.h"

#include <fcntl.h>
#include <sys/stat.h>

namespace rejoin::platform {

bool is_mount_point(const std::string& path) {
  struct statx entry {};
  if (::statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW, STATX_TYPE, &entry) != 0) return false;
  if ((entry.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0) return true;
  // Btrfs subvolumes lack that attribute, as do all mounts before Linux 5.8.
  struct statx parent {};
  return S_ISDIR(entry.stx_mode) && ::statx(AT_FDCWD, (path + "/..").c_str(), 0, 0, &parent) == 0 &&
         (entry.stx_dev_major != parent.stx_dev_major ||
          entry.stx_dev_minor != parent.stx_dev_minor);
}

}  // namespace rejoin::platform
