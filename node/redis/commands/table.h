// The declaration of a command. Dispatch, arity and access checks, prefetching and COMMAND derive
// from it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace rejoin::node::redis {

class Call;

enum class Access : std::uint8_t { none, read, write };

// Which arguments are keys. A negative `last` counts from the end. Where that depends on other
// arguments, it lists the keys at fixed positions.
struct KeyRange {
  int first = 0;  // 0: no keys
  int last = 0;
  int step = 1;
};
inline constexpr KeyRange no_keys{};
inline constexpr KeyRange one_key{1, 1};
inline constexpr KeyRange two_keys{1, 2};
inline constexpr KeyRange all_keys{1, -1};

// Bits of Command::flags.
inline constexpr unsigned runs_alone = 1U << 0;  // it affects later requests, or needs no lock held
inline constexpr unsigned not_in_multi = 1U << 1;
inline constexpr unsigned before_auth = 1U << 2;
inline constexpr unsigned while_subscribed = 1U << 3;
inline constexpr unsigned replies_by_push = 1U << 4;   // so CLIENT REPLY OFF does not apply
inline constexpr unsigned on_all_databases = 1U << 5;  // it runs once for each
inline constexpr unsigned controls_multi = 1U << 6;    // MULTI does not queue it
inline constexpr unsigned not_in_script = 1U << 7;
inline constexpr unsigned may_write = 1U << 8;    // it gets write access if the client has that
inline constexpr unsigned counts_keys = 1U << 9;  // argument 2 is the number of keys that follow
// Call::require_ownership() and Call::prefer_ownership(), whatever the arguments.
inline constexpr unsigned is_exclusive = 1U << 10;
inline constexpr unsigned is_increment = 1U << 11;

struct Command {
  std::string_view name;  // in lower case
  int arity;              // the number of words with the name; if negative, the minimum
  Access access;
  KeyRange keys;
  void (*run)(Call&);  // null for MULTI, EXEC and DISCARD (sessions/admission.cpp)
  unsigned flags = 0;

  bool accepts(std::size_t words) const {
    return arity > 0 ? std::cmp_equal(words, arity) : std::cmp_greater_equal(words, -arity);
  }
};

// Each file of commands has one of these. table.cpp lists them.
std::span<const Command> string_commands();
std::span<const Command> bit_commands();
std::span<const Command> hash_commands();
std::span<const Command> key_commands();
std::span<const Command> expiry_commands();
std::span<const Command> keyspace_commands();

std::span<const Command> connection_commands();
std::span<const Command> server_commands();
std::span<const Command> channel_commands();
std::span<const Command> script_commands();  // only with REJOIN_REDIS_SCRIPTS

std::span<const Command* const> all_commands();
const Command* find_command(std::string_view name);  // ignores case; null if it is unknown
// The error reply for a request whose command is unknown.
std::string refusal_of(std::span<const std::string_view> words);

}  // namespace rejoin::node::redis
