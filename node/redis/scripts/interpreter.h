// Compiles and runs scripts.
#pragma once

#include "redis/scripts/sandbox.h"
#include "redis/scripts/script_call.h"

namespace rejoin::node::redis {

struct Script;

// Both functions fail the call if the script exceeds a limit.
class Interpreter {
 public:
  explicit Interpreter(std::size_t bytes_max);

  std::string compile(Call& call, std::string_view source);  // returns bytecode
  // An error of the script is its reply, and does not fail the call: the earlier writes stay.
  void run(Call& call, const Script& script, std::size_t key_count, bool is_read_only);

 private:
  void run_in_sandbox(Call& call, const Sandbox::Body& body);

  ScriptCall* running_ = nullptr;
  Sandbox sandbox_;
};

}  // namespace rejoin::node::redis
