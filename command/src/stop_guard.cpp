#include "stop_guard.h"

#include <pthread.h>

#include <cstdlib>
#include <utility>

namespace rejoin::command {
namespace {

constexpr std::chrono::milliseconds stop_poll_interval{50};

// Returns 0 if there is none.
int pending_stop_signal() {
  sigset_t pending;
  sigpending(&pending);
  for (const int number : {SIGINT, SIGTERM}) {
    if (sigismember(&pending, number) == 1) return number;
  }
  return 0;
}

}  // namespace

StopGuard::StopGuard(std::function<void()> clean_up, std::chrono::milliseconds grace) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGINT, SIGTERM}) {
    struct sigaction action {};
    sigaction(number, nullptr, &action);
    // A shell starts background jobs with SIGINT ignored.
    if (action.sa_handler != SIG_IGN) sigaddset(&signals, number);
  }
  pthread_sigmask(SIG_BLOCK, &signals, &previous_mask_);
  thread_ = std::thread(
      [finished = finished_.get_future(), before_exit = std::move(clean_up), grace, signals] {
        int number = 0;
        while (number == 0) {
          if (finished.wait_for(stop_poll_interval) == std::future_status::ready) return;
          number = pending_stop_signal();
        }
        if (finished.wait_for(grace) == std::future_status::ready) return;
        before_exit();
        pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);  // ends every process except process 1
        std::_Exit(128 + number);
      });
}

StopGuard::~StopGuard() {
  finished_.set_value();
  thread_.join();
  pthread_sigmask(SIG_SETMASK, &previous_mask_, nullptr);
}

}  // namespace rejoin::command
