// The user's browser.
#pragma once

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <string>
#include <utility>

#include "platform/unix_socket.h"
#include "text/page.h"

namespace rejoin::command {

// Writes a private page that redirects to `url`, and returns its path, or "" on failure. A sign-in
// link is a credential, and other users can read a browser's arguments.
inline std::string write_redirect_page(const std::string& url) {
  constexpr int suffix_bytes = 5;
  std::error_code unknown;
  std::string path = std::filesystem::temp_directory_path(unknown) / "rejoin-XXXXXX.html";
  const Descriptor file(::mkostemps(path.data(), suffix_bytes, O_CLOEXEC));
  const std::string page =
      "<!doctype html><meta http-equiv=\"refresh\" content=\"0; url=" + html::escaped(url) + "\">\n";
  return std::cmp_equal(::write(file.get(), page.data(), page.size()), page.size()) ? path : "";
}

// By $BROWSER, or by xdg-open on a desktop; does not wait for it. False where there is none.
inline bool open_in_browser(const std::string& url) {
  // NOLINTBEGIN(concurrency-mt-unsafe): nobody sets them
  const char* named = std::getenv("BROWSER");
  if (!named && !std::getenv("DISPLAY") && !std::getenv("WAYLAND_DISPLAY")) return false;
  // NOLINTEND(concurrency-mt-unsafe)
  std::string program = named ? named : "xdg-open";
  std::string page = write_redirect_page(url);
  if (page.empty()) return false;
  char* const arguments[] = {program.data(), page.data(), nullptr};
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  for (const int standard : {0, 1, 2})
    posix_spawn_file_actions_addopen(&files, standard, "/dev/null", O_RDWR, 0);
  // Ctrl-C is not to end it, nor is it to block the signals that this process does.
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_t apart;
  posix_spawnattr_init(&apart);
  posix_spawnattr_setsigmask(&apart, &none);
  posix_spawnattr_setflags(&apart, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK);
  pid_t child = 0;
  const int failure = posix_spawnp(&child, program.c_str(), &files, &apart, arguments, environ);
  posix_spawnattr_destroy(&apart);
  posix_spawn_file_actions_destroy(&files);
  return failure == 0;
}

}  // namespace rejoin::command
