#include "server/access/file_changes.h"

#include <sys/stat.h>

#include <utility>

namespace rejoin::node {

bool FileChanges::has_settled_change(const std::vector<std::string>& files) {
  std::string versions;
  for (const std::string& file : files) {
    struct stat status = {};
    if (::stat(file.c_str(), &status) == 0 && !S_ISREG(status.st_mode) && !S_ISDIR(status.st_mode))
      return false;
    // Every write updates the status change time, and no program can set it back.
    versions += file + ' ' + std::to_string(status.st_ino) + ' ' + std::to_string(status.st_size) +
                ' ' + std::to_string(status.st_ctim.tv_sec) + ' ' +
                std::to_string(status.st_ctim.tv_nsec) + '\n';
  }
  return std::exchange(seen_, versions) == versions && versions != accepted_;
}

}  // namespace rejoin::node
