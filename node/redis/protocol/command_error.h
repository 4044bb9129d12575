// The error reply of a command.
#pragma once

#include <stdexcept>
#include <string>

namespace rejoin::node::redis {

// what() is the text of the reply, and starts with its code, as in "ERR syntax error".
class CommandError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// A reply would exceed its size limit.
class ReplyTooLarge : public CommandError {
 public:
  using CommandError::CommandError;
};

// Ends the running command. Its writes and the reply that it has begun are discarded.
[[noreturn]] inline void fail(const std::string& reply) { throw CommandError(reply); }
[[noreturn]] inline void fail_syntax() { fail("ERR syntax error"); }
[[noreturn]] inline void fail_wrong_type() {
  fail("WRONGTYPE Operation against a key holding the wrong kind of value");
}

}  // namespace rejoin::node::redis
