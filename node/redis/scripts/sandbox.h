// A Lua state with a limit on memory, which can be interrupted, and in which no run leaves a trace.
//
// Lua's errors and the limits leave functions by longjmp(). So a function that calls Lua must have
// no local object with a destructor, and a function that Lua calls must not throw.
#pragma once

#include <chrono>
#include <csetjmp>
#include <exception>
#include <functional>
#include <lua.hpp>

#include "redis/scripts/heap.h"

namespace rejoin::node::redis {

class Sandbox {
 public:
  enum class Outcome { done, out_of_memory, failed };
  using Body = std::function<void(lua_State*)>;
  // Returns the time until its next call. If it throws, the run ends with that exception.
  using Check = std::function<std::chrono::nanoseconds()>;

  // Each run starts with the state, and the stack, that `prepare` has left.
  Sandbox(std::size_t bytes_max, const Body& prepare);
  static Sandbox& of(lua_State* lua);

  // `body` is not in protected mode, so a Lua error in it is the outcome `failed`. It may throw.
  Outcome run(const Check& check, const Body& body);

  // Leaves the run at once. No pcall() can catch this.
  [[noreturn]] void stop(Outcome outcome);
  void check_time();
  // A loop in C++ must report its work, in units of about one byte compared.
  void spend(std::size_t steps) {
    steps_ += steps;
    if (steps_ > steps_between_checks) check_time();
  }
  std::size_t room() const { return heap_.room(); }
  std::size_t bytes_max() const { return heap_.used() + heap_.room(); }

  static void watch_coroutine(lua_State* coroutine);  // before it first runs

 private:
  static constexpr std::size_t steps_between_checks = 16384;

  static void* allocate(void* sandbox, void* block, std::size_t old_size, std::size_t size);
  Outcome enter(const Body& body);
  bool passes_check() noexcept;
  void adapt_hook();

  Heap heap_;
  lua_State* lua_ = nullptr;  // never closed, since it owns nothing outside the heap
  std::jmp_buf exit_ = {};
  Outcome outcome_ = Outcome::done;
  const Check* check_ = nullptr;
  std::exception_ptr interruption_;
  std::chrono::nanoseconds deadline_ = std::chrono::nanoseconds::max();
  std::size_t steps_ = 0;
  std::size_t peak_bytes_ = SIZE_MAX;
};

}  // namespace rejoin::node::redis
