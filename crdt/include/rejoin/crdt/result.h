// Errors as values. Everything a caller can do something about comes back as a Result; a
// programmer's mistake is an assertion (assert.h).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "rejoin/crdt/assert.h"

namespace rejoin {

enum class ErrorCode {
  invalid_argument,     // the caller passed something that can never work
  not_found,            // the named thing does not exist here
  wrong_type,           // a value of another type was expected at this path
  out_of_range,         // an index or amount beyond its bound
  limit_exceeded,       // a stated limit (limits.h) would be passed
  malformed,            // bytes that do not parse or break a rule of their format
  unsupported_version,  // bytes written by a version this build does not know
  corrupt,              // bytes that were once good and fail their checksum
  io,                   // the operating system refused: the message has its words
  disk_full,            // no room left; nothing acknowledged is affected
  address_in_use,       // the endpoint is taken by another process
  timeout,              // the deadline passed; the message says how far it got
  closed,               // the node or space is shutting down
  busy,                 // a bounded queue is full, or another holds what is wanted; try again later
  expired,              // it was kept for a time that is over
};

// Stable lower-case name of a code ("wrong_type"), for logs and tests.
std::string_view to_string(ErrorCode code);

// `message` is a sentence that says what happened and what to do; `where` names the path, file,
// line, key or peer concerned, and may be empty.
struct Error {
  ErrorCode code = ErrorCode::invalid_argument;
  std::string message;
  std::string where;
  // Set where this error is an exception to its code's rule. Use is_retryable() to read it.
  std::optional<bool> retryable = {};

  // Whether the same call on the same node may succeed later, and is safe to repeat. That is so for
  // most `busy`, `timeout` and `disk_full` errors, but not, for example, for an expired grant.
  // After a wait has timed out, repeat the wait and not the write, which has been committed.
  bool is_retryable() const;
  // "wrong_type at /sessions/s1: ...": one line, for people.
  std::string to_string() const;
};

[[noreturn]] void abort_for_missing_value(const Error& error);
[[noreturn]] void abort_for_missing_error();

// Either a T or an Error. value(), `*` and `->` on an error print it and abort; so does error() on
// a value.
template <class T>
class [[nodiscard]] Result {
 public:
  Result(T value) : state_(std::in_place_index<0>, std::move(value)) {}
  Result(Error error) : state_(std::in_place_index<1>, std::move(error)) {}

  bool ok() const { return state_.index() == 0; }
  explicit operator bool() const { return ok(); }

  T& value() & {
    if (!ok()) abort_for_missing_value(error());
    return *std::get_if<0>(&state_);
  }
  const T& value() const& {
    if (!ok()) abort_for_missing_value(error());
    return *std::get_if<0>(&state_);
  }
  T&& value() && { return std::move(value()); }
  T value_or(T fallback) const& { return ok() ? value() : std::move(fallback); }
  T value_or(T fallback) && { return ok() ? std::move(value()) : std::move(fallback); }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T&& operator*() && { return std::move(*this).value(); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }

  Error& error() & {
    if (ok()) abort_for_missing_error();
    return *std::get_if<1>(&state_);
  }
  const Error& error() const& {
    if (ok()) abort_for_missing_error();
    return *std::get_if<1>(&state_);
  }
  Error&& error() && { return std::move(error()); }

 private:
  std::variant<T, Error> state_;
};

template <>
class [[nodiscard]] Result<void> {
 public:
  Result() = default;
  Result(Error error) : error_(std::move(error)) {}
  // What became of something that gives a value, without the value.
  template <class T>
  Result(const Result<T>& other) {
    if (!other.ok()) error_ = other.error();
  }

  bool ok() const { return !error_.has_value(); }
  explicit operator bool() const { return ok(); }
  // Prints the error and aborts, if there is one.
  void value() const {
    if (error_) abort_for_missing_value(*error_);
  }
  Error& error() & {
    if (ok()) abort_for_missing_error();
    return *error_;
  }
  const Error& error() const& {
    if (ok()) abort_for_missing_error();
    return *error_;
  }
  Error&& error() && { return std::move(error()); }

 private:
  std::optional<Error> error_;
};

using Status = Result<void>;

inline Error make_error(ErrorCode code, std::string message, std::string where = {}) {
  return Error{code, std::move(message), std::move(where)};
}

}  // namespace rejoin

// Evaluates a Status or Result, and returns its error from the enclosing function.
#define REJOIN_TRY(...) REJOIN_TRY_AS(REJOIN_UNIQUE_NAME(__COUNTER__), __VA_ARGS__)
// The same for a Result, whose value it assigns: `REJOIN_TRY_ASSIGN(auto space, node.space("s"));`.
// It is several statements, so it needs braces as the body of an `if`.
#define REJOIN_TRY_ASSIGN(target, ...) \
  REJOIN_TRY_ASSIGN_AS(REJOIN_UNIQUE_NAME(__COUNTER__), target, __VA_ARGS__)

#define REJOIN_JOIN_NAME(prefix, number) prefix##number
#define REJOIN_UNIQUE_NAME(number) REJOIN_JOIN_NAME(rejoin_result_, number)
#define REJOIN_TRY_AS(name, ...)                    \
  do {                                              \
    auto name = (__VA_ARGS__);                      \
    if (!name.ok()) return std::move(name).error(); \
  } while (false)
#define REJOIN_TRY_ASSIGN_AS(name, target, ...)   \
  auto name = (__VA_ARGS__);                      \
  if (!name.ok()) return std::move(name).error(); \
  target = std::move(name).value()
