// The result of a coroutine.
#pragma once

#include <coroutine>
#include <exception>
#include <optional>
#include <utility>
#include <variant>

namespace rejoin::node {

// A task starts at once, and runs until it has to wait. It stays on the thread of its event loop.
// Each must be awaited, or kept, until it is done. A function that never waits can return a plain
// value as a task, which allocates nothing.
//
// GCC 12 miscompiles co_await inside a condition (bug 106188), so give each its own statement.
template <class T = std::monostate>
class [[nodiscard]] Task {
 public:
  struct promise_type;  // NOLINT(readability-identifier-naming): the language prescribes the name
  using Handle = std::coroutine_handle<promise_type>;
  struct promise_type {  // NOLINT(readability-identifier-naming)
    struct ResumeCaller : std::suspend_always {
      std::coroutine_handle<> await_suspend(Handle self) noexcept { return self.promise().caller; }
    };
    Task get_return_object() { return Task(Handle::from_promise(*this)); }
    std::suspend_never initial_suspend() { return {}; }
    ResumeCaller final_suspend() noexcept { return {}; }
    void return_value(T result) { value.emplace(std::move(result)); }
    void unhandled_exception() { failure = std::current_exception(); }

    std::optional<T> value;
    std::exception_ptr failure;
    std::coroutine_handle<> caller = std::noop_coroutine();
  };

  Task(T value) : value_(std::move(value)) {}
  Task(Task&& other) noexcept
      : handle_(std::exchange(other.handle_, {})), value_(std::move(other.value_)) {}
  ~Task() {
    if (handle_) handle_.destroy();
  }

  bool await_ready() const { return !handle_ || handle_.done(); }
  void await_suspend(std::coroutine_handle<> caller) { handle_.promise().caller = caller; }
  T await_resume() {
    if (handle_ && handle_.promise().failure) std::rethrow_exception(handle_.promise().failure);
    // NOLINTNEXTLINE(bugprone-unchecked-optional-access): a task that is done has one or the other
    return *std::move(handle_ ? handle_.promise().value : value_);
  }

 private:
  explicit Task(Handle handle) : handle_(handle) {}

  Handle handle_;
  std::optional<T> value_;
};

}  // namespace rejoin::node
