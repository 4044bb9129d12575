// The clocks, threads and blocking of a node. They are the operating system's, unless the calling
// thread runs on a simulated machine.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>

namespace rejoin::node {

struct Now;
using SteadyTime = std::chrono::steady_clock::time_point;

// A simulated machine. One thread runs at a time, until it blocks.
class Machine {
 public:
  static inline thread_local constinit Machine* current = nullptr;

  class Scope {
   public:
    explicit Scope(Machine* machine) : outer_(std::exchange(current, machine)) {}
    ~Scope() { current = outer_; }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    Machine* outer_;
  };

  virtual ~Machine() = default;
  virtual Now now() const = 0;
  virtual void start_thread(std::function<void()> body) = 0;
  // Returns after notify() with the same address, at the deadline, or for no reason. If the machine
  // crashes, a wait with a deadline in the application's code ends with an exception.
  virtual void block(const void* event, SteadyTime deadline) = 0;
  virtual void notify(const void* event) = 0;
  // Runs the application's code, unless the machine has crashed.
  virtual void run_application(const std::function<void()>& code) = 0;
};

SteadyTime steady_now();
void sleep_for(std::chrono::microseconds duration);

// Like std::condition_variable.
class Condition {
 public:
  void notify_one() { Machine::current ? Machine::current->notify(this) : real_.notify_one(); }
  void notify_all() { Machine::current ? Machine::current->notify(this) : real_.notify_all(); }

  // It may also return for no reason.
  void wait_until(std::unique_lock<std::mutex>& lock, SteadyTime deadline);
  template <class Predicate>
  void wait_until(std::unique_lock<std::mutex>& lock, SteadyTime deadline, Predicate holds) {
    while (!holds() && steady_now() < deadline) wait_until(lock, deadline);
  }
  template <class Predicate>
  void wait(std::unique_lock<std::mutex>& lock, Predicate holds) {
    while (!holds()) wait_until(lock, SteadyTime::max());
  }

 private:
  std::condition_variable real_;
};

// Like std::thread. It starts with all signals blocked.
class Thread {
 public:
  Thread() = default;
  explicit Thread(std::function<void()> body);

  bool joinable() const { return real_.joinable() || has_ended_ != nullptr; }
  void join();
  void detach();

 private:
  std::thread real_;
  std::shared_ptr<bool> has_ended_;  // of a simulated one
};

}  // namespace rejoin::node
