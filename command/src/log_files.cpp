#include "log_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <cstring>

#include "platform/system.h"

namespace rejoin::command {
namespace {

// Where the file is that is open there; empty for pipes, terminals, and files that are gone.
std::string path_of(int descriptor) {
  struct stat open {
  }, there{};
  if (::fstat(descriptor, &open) != 0 || !S_ISREG(open.st_mode)) return "";
  const std::string text = platform::path_of_descriptor(descriptor);
  const bool is_it = ::stat(text.c_str(), &there) == 0 && there.st_ino == open.st_ino &&
                     there.st_dev == open.st_dev;
  return is_it ? text : "";
}

std::string reopen_at(const std::string& path, int descriptor) {
  if (path.empty()) return "";
  const int opened = ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0640);
  if (opened < 0) return path + " cannot be reopened: " + std::strerror(errno);
  ::dup2(opened, descriptor);
  ::close(opened);
  return "";
}

}  // namespace

LogFiles::LogFiles() : out_(path_of(STDOUT_FILENO)), err_(path_of(STDERR_FILENO)) {}

std::string LogFiles::reopen() const {
  const std::string out = reopen_at(out_, STDOUT_FILENO), err = reopen_at(err_, STDERR_FILENO);
  return err.empty() ? out : err;
}

}  // namespace rejoin::command
