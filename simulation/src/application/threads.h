// Threads in virtual time. They are the operating system's, but only one runs at a time: the
// simulator's own, or the one to which it has handed control.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>

#include "timeline/event_queue.h"

namespace rejoin::simulation {

// Unwinds the application's code when its process ends. It is no std::exception, so that the
// application's handlers let it pass.
struct Killed {};

class Threads {
 public:
  // The threads of one process.
  struct Group {
    std::function<bool()> is_paused = {};
    bool is_killed = false;
  };

  // The functions run on the simulator's thread, before another one runs and after it has stopped.
  Threads(EventQueue& queue, std::function<void()> before_turn, std::function<void()> after_turn);
  ~Threads();  // all threads must have ended

  void start(const Group& group, std::function<void()> body);
  void notify(const void* event);
  void resume();  // a group is no longer paused

  // These are for the running thread.
  void block(const void* event, Duration until);
  // Blocks until `holds`, which it tests after each notify(). It throws Killed if its group is.
  void wait(const void* event, Duration until, const std::function<bool()>& holds);
  // Runs code in which block() with a deadline throws Killed if the thread's group is killed.
  void run_killable(const std::function<void()>& code);
  bool is_in_killable() const;

  // Wakes the threads of a killed group.
  void wake(const Group& group);
  // Runs the threads of killed groups, as far as they get without any time passing.
  void unwind();
  std::uint64_t turns() const { return turns_; }

 private:
  struct Member;

  void make_ready(Member& member);
  bool run_next(const std::function<bool(const Member*)>& may_run);
  void give_turn(Member& member);

  EventQueue& queue_;
  const std::function<void()> before_turn_;
  const std::function<void()> after_turn_;
  std::list<std::shared_ptr<Member>> members_;
  std::list<Member*> ready_;
  Member* running_ = nullptr;
  bool is_run_due_ = false;
  std::uint64_t turns_ = 0;
};

}  // namespace rejoin::simulation
