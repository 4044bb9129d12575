#include "rejoin/simulation/console.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <set>

#include "rejoin/node/node.h"
#include "rejoin/node/plain_text.h"
#include "rejoin/simulation/scenario.h"

namespace rejoin::simulation {

Status check_writable(const std::string& path) {
  const auto refused = [&](int reason) -> Status {
    return make_error(ErrorCode::io,
                      "cannot be written: " + std::generic_category().message(reason), path);
  };
  if (path.empty()) return {};
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored)) return refused(EISDIR);
  const auto there = std::filesystem::symlink_status(path, ignored);
  if (exists(there) && !is_regular_file(there)) return {};  // what a pipe takes shows only later
  std::string beside = path + ".XXXXXX";
  const int file = ::mkstemp(beside.data());
  if (file < 0) return refused(errno);
  ::close(file);
  ::unlink(beside.c_str());
  return {};
}

void print_warnings(const Scenario& scenario) {
  std::set<std::string> warnings;
  if (scenario.format < replay_format) {
    warnings.insert(scenario.source + " has format " + std::to_string(scenario.format) +
                    "; this build has format " + std::to_string(replay_format) +
                    ", in which its seed gives a different run");
  }
  for (const auto& [name, config] : scenario.configs) {
    for (const std::string& text : config.content->warnings) {
      warnings.insert(config.file + ": " + text);
    }
  }
  for (const std::string& text : warnings) {
    std::fprintf(stderr, "warning: %s\n", node::plain_text(text).c_str());
  }
}

RunProgress::RunProgress() : is_terminal_(::isatty(STDERR_FILENO) != 0) {}

RunProgress::~RunProgress() {
  if (is_terminal_ && shown_ != began_) std::fputs("\r\033[K", stderr);
}

void RunProgress::show(double share) {
  const auto now = std::chrono::steady_clock::now();
  if (now - shown_ < std::chrono::milliseconds(is_terminal_ ? 300 : 20'000)) return;
  shown_ = now;
  std::fprintf(stderr, "%ssimulated %.0f%% in %.0f s%s", is_terminal_ ? "\r\033[K" : "",
               100 * std::min(share, 1.0), std::chrono::duration<double>(now - began_).count(),
               is_terminal_ ? "" : "\n");
}

}  // namespace rejoin::simulation
