// Threads that leave the process's signals to the program.
#pragma once

#include <signal.h>

#include <thread>
#include <utility>

namespace rejoin::transport {

// While it exists, no signal reaches the thread that made it, nor ever one that is started by it
// meanwhile: what a program does on a signal is done by its own threads, and none of ours is
// interrupted. Signals that tell of a fault of the thread itself, such as SIGSEGV, get through.
class BlockedSignals {
 public:
  BlockedSignals() {
    sigset_t blocked;
    sigfillset(&blocked);
    for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT, SIGSYS}) {
      sigdelset(&blocked, fault);
    }
    pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }
  ~BlockedSignals() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;

 private:
  sigset_t before_;
};

// A thread of the library's own.
template <class Thread = std::thread, class Run>
Thread background_thread(Run&& run) {
  const BlockedSignals blocked;
  return Thread(std::forward<Run>(run));
}

}  // namespace rejoin::transport
