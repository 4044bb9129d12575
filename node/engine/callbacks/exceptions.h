// Keeps the application's exceptions from unwinding the node's threads.
#pragma once

#include <exception>
#include <optional>
#include <string>

#include "rejoin/crdt/assert.h"

namespace rejoin::node {

// Runs `callback`, and describes the exception that it throws, if any.
template <class Callback>
std::optional<std::string> exception_from(const Callback& callback) {
  try {
    callback();
  } catch (const std::exception& exception) {
    return exception.what();
  } catch (...) {
    // pthread_exit() and pthread_cancel() unwind the stack without an exception object.
    REJOIN_REQUIRE(std::current_exception(), "a callback ended a thread of the node");
    return "an exception of an unknown type";
  }
  return std::nullopt;
}

}  // namespace rejoin::node
