// How far something long has come, on a terminal.
#pragma once

#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <string>
#include <utility>

#include "text/units.h"

namespace rejoin::command {

// One line on stderr that is written over, a few times a second. Where that is no terminal, it
// prints nothing or, with `logs`, a new line every few seconds.
class ProgressLine {
 public:
  explicit ProgressLine(std::string what, bool logs = false)
      : what_(std::move(what)), logs_(logs) {}
  ~ProgressLine() { clear(); }
  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;

  void show(std::uint64_t done, std::uint64_t total) {
    show(size_text(done) + " of " + size_text(total));
  }

  void show(const std::string& state) {
    const auto now = std::chrono::steady_clock::now();
    const std::chrono::milliseconds pause(is_terminal_ ? 200 : 5000);
    if (!(is_terminal_ || logs_) || now - last_ < pause) return;
    last_ = now;
    is_shown_ = is_terminal_;
    std::fprintf(stderr, is_terminal_ ? "\r\033[K%s: %s" : "%s: %s\n", what_.c_str(),
                 state.c_str());
    std::fflush(stderr);
  }

  void clear() {
    if (std::exchange(is_shown_, false)) std::fputs("\r\033[K", stderr);
  }

 private:
  const std::string what_;
  const bool logs_;
  const bool is_terminal_ = ::isatty(STDERR_FILENO) != 0;
  bool is_shown_ = false;
  std::chrono::steady_clock::time_point last_;
};

}  // namespace rejoin::command
