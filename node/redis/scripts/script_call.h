// What a running script can do outside Lua. Nothing here calls Lua, so it may throw.
#pragma once

#include <exception>
#include <random>

#include "redis/commands/call.h"

namespace rejoin::node::redis {

// The two highest levels of redis.log().
inline constexpr int notice_level = 2;
inline constexpr int warning_level = 3;

struct ScriptCall {
  // The generator of drand48(), so that a seed gives the numbers that it gives in Redis.
  using Random = std::linear_congruential_engine<std::uint64_t, 0x5deece66d, 11, 1ULL << 48U>;

  // Runs the command in `words`, and writes its reply or its error to `output`. It throws if the
  // whole script must be undone.
  void run_command(std::size_t reply_bytes_max);
  // Whether the client's rule allows the command in `words`. Nothing if there is no such command.
  std::optional<bool> is_allowed() const;
  void log(int redis_level) const;  // `words`

  Call& call;  // EVAL or one of its relatives
  bool is_read_only;
  Random random;
  bool is_resp3 = false;  // as redis.setresp() has chosen
  std::vector<std::string_view> words = {};
  std::string output = {};
  std::exception_ptr failure = {};  // why the sandbox was stopped
};

// 40 hexadecimal digits, in lower case.
std::string sha1_of(std::string_view text);

}  // namespace rejoin::node::redis
