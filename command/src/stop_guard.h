// Lets SIGINT and SIGTERM end a long step that does not check for them.
#pragma once

#include <signal.h>

#include <chrono>
#include <functional>
#include <future>
#include <thread>

namespace rejoin::command {

// While it exists, either signal gives the step `grace` to finish. If it does, the signal stays
// pending for the caller. Otherwise another thread calls `clean_up` and ends the process, so the
// step must be crash-safe. This also works for process 1 of a container, for which the kernel
// discards signals that have no handler. Create it before any thread that does not block them.
class StopGuard {
 public:
  explicit StopGuard(
      std::function<void()> clean_up = [] {}, std::chrono::milliseconds grace = {});
  ~StopGuard();
  StopGuard(const StopGuard&) = delete;
  StopGuard& operator=(const StopGuard&) = delete;

 private:
  sigset_t previous_mask_{};
  std::promise<void> finished_;
  std::thread thread_;
};

}  // namespace rejoin::command
