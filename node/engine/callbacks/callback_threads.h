// The threads that run the application's callbacks.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace rejoin::node {

// Runs callbacks one at a time while they are quick. A call that takes longer than `turn` is left
// to its thread, and another thread continues with the other groups. The callbacks of one group
// never overlap.
//
// A callback may make any call, and may destroy this object. Thread-safe. Its lock is a leaf,
// except that `on_exception` runs under it.
class CallbackThreads {
 public:
  using Time = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::milliseconds turn{10};

  struct Group;
  struct Callback;
  using GroupPtr = std::shared_ptr<Group>;
  using CallbackPtr = std::shared_ptr<Callback>;

  enum class Kind : std::uint8_t {
    watch,
    wait,  // runs once
    stop_request,
    log,  // unlike the others, it does not get the signal mask of the thread that added it
  };
  struct Label {
    Kind kind;
    std::string space = {};
  };
  using OnException = std::function<void(const Label&, const std::string& what)>;

  // Threads start when they are needed, and stay until stop().
  CallbackThreads(std::size_t threads_max, const char* thread_name, OnException on_exception);
  ~CallbackThreads();
  CallbackThreads(const CallbackThreads&) = delete;
  CallbackThreads& operator=(const CallbackThreads&) = delete;

  static GroupPtr make_group();
  static CallbackPtr make_callback(Label label, std::function<void()> run,
                                   GroupPtr group = make_group());

  // Ensures that a call begins after this, and no earlier than `time` unless one is due before.
  // Requests are merged. Returns false after stop().
  bool schedule(const CallbackPtr& callback, Time time = {});
  // For a callback of Kind::wait that schedule() has refused: runs it on the calling thread, unless
  // it has run or is due.
  void run_here(const CallbackPtr& callback);
  // Prevents further calls, and destroys the function. Waits for a running call, unless that would
  // deadlock.
  void cancel(const CallbackPtr& callback);
  // Runs everything that is scheduled, without delay, and waits for the threads likewise.
  void stop();

  struct Running {
    Label label;
    std::chrono::steady_clock::duration time;
  };
  std::vector<Running> running() const;

 private:
  class State;
  std::shared_ptr<State> state_;  // shared with the threads
};

// Names a callback in a message, for example "a watch of space chats".
std::string describe(const CallbackThreads::Label& label);

}  // namespace rejoin::node
