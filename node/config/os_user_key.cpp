#include "config/os_user_key.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <optional>
#include <string>

#include "base/owner_only.h"
#include "platform/unix_socket.h"
#include "rejoin/node/key_file.h"

namespace rejoin::node {
namespace {

// Does not follow a link, which another user could place in /tmp.
bool is_own_directory(const std::string& path) {
  struct stat about {};
  return ::lstat(path.c_str(), &about) == 0 && S_ISDIR(about.st_mode) &&
         about.st_uid == ::geteuid();
}

// Returns nothing if this user cannot keep a key in the folder.
std::optional<Result<transport::CurveKeys>> os_user_key_in(const std::string& folder) {
  if (::access(folder.c_str(), F_OK) != 0 && !make_private_directory(folder)) return std::nullopt;
  if (!is_own_directory(folder)) return std::nullopt;
  // Of nodes that start together, one creates the file while the others wait.
  const Descriptor lock(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  while (::flock(lock.get(), LOCK_EX) != 0 && errno == EINTR) {
  }
  const std::string path = folder + "/loopback.key";
  std::optional keys = read_key_file(path);
  if (!*keys && keys->error().code == ErrorCode::not_found) {
    keys = make_key_file(path);
    if (!*keys) keys.reset();
  }
  ::flock(lock.get(), LOCK_UN);  // a child that was forked meanwhile shares the descriptor
  return keys;
}

}  // namespace

Result<transport::CurveKeys> key_of_os_user() {
  // After `su` or `sudo -E`, HOME can be another user's.
  const char* home = std::getenv("HOME");  // NOLINT(concurrency-mt-unsafe): nothing sets it
  if (home != nullptr && home[0] == '/' && is_own_directory(std::string(home) + "/.")) {
    if (auto keys = os_user_key_in(std::string(home) + "/.local/state/rejoin-keys")) return *keys;
  }
  if (auto keys = os_user_key_in("/tmp/rejoin-keys-" + std::to_string(::geteuid()))) return *keys;
  static const transport::CurveKeys of_process = transport::CurveKeys::generate();
  return of_process;
}

}  // namespace rejoin::node
