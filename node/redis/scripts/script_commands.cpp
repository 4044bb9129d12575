// EVAL, its relatives, and SCRIPT.
#include <algorithm>
#include <array>

#include "redis/execution/batch.h"
#include "redis/scripts/interpreter.h"

namespace rejoin::node::redis {
namespace {

constexpr std::size_t quoted_bytes_max = 128;

Interpreter& interpreter_of(const Call& call) {
  Instance& instance = call.batch().instance();
  if (!instance.interpreter) {
    instance.interpreter = std::make_shared<Interpreter>(instance.limits.script_bytes_max);
  }
  return *instance.interpreter;
}

// Removes the next word from `text`, and returns it. It is empty at the end.
std::string_view take_word(std::string_view& text, std::string_view separators) {
  text.remove_prefix(std::min(text.find_first_not_of(separators), text.size()));
  const std::string_view word = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(word.size());
  return word;
}

[[noreturn]] void fail_shebang(const char* error, std::string_view word) {
  fail(error + std::string(word.substr(0, quoted_bytes_max)));
}

// Removes a first line such as "#!lua flags=no-writes", except for its line break. Returns whether
// it forbids writes. The other flags concern states that a node does not have.
bool take_shebang(std::string_view& source) {
  constexpr std::string_view spaces = " \t\r";
  constexpr std::string_view flags_option = "flags=";
  constexpr std::array<std::string_view, 5> known_flags = {"no-writes", "allow-oom", "allow-stale",
                                                           "no-cluster", "allow-cross-slot-keys"};
  if (!source.starts_with("#!")) return false;
  std::string_view line = take_word(source, "\n");
  if (source.empty()) fail("ERR Invalid script shebang");
  if (const std::string_view engine = take_word(line, spaces); engine != "#!lua") {
    fail_shebang("ERR Unexpected engine in script shebang: ", engine);
  }
  bool is_read_only = false;
  for (std::string_view option; !(option = take_word(line, spaces)).empty();) {
    if (!option.starts_with(flags_option)) fail_shebang("ERR Unknown lua shebang option: ", option);
    option.remove_prefix(flags_option.size());
    for (std::string_view flag; !(flag = take_word(option, ",")).empty();) {
      if (std::ranges::count(known_flags, flag) == 0) {
        fail_shebang("ERR Unexpected flag in script shebang: ", flag);
      }
      is_read_only |= flag == known_flags.front();
    }
  }
  return is_read_only;
}

// Such a script is exclusive even when it decides not to write, as a failing unlock does.
bool names_writes(std::string_view source) {
  for (std::string_view text; !(text = take_word(source, "'\"")).empty();) {
    const Command* command = find_command(text);
    if (command != nullptr && command->access == Access::write) return true;
  }
  return false;
}

const Script& load_script(Call& call, std::string_view source) {
  call.batch().check_script();  // hashing counts as well
  ScriptCache& cache = call.batch().instance().script_cache;
  std::string sha = sha1_of(source);
  if (const Script* cached = cache.find(sha); cached != nullptr) return *cached;
  const bool is_read_only = take_shebang(source);
  return cache.add({std::move(sha), interpreter_of(call).compile(call, source), is_read_only,
                    names_writes(source)});
}

const Script* find_script(const Call& call, std::size_t argument) {
  return call.batch().instance().script_cache.find(call.lower_case(argument));
}

template <bool BySha, bool IsReadOnly>
void evaluate(Call& call) {
  const std::int64_t key_count = call.integer(2);
  if (key_count > std::ssize(call.from(3))) {
    fail("ERR Number of keys can't be greater than number of args");
  }
  if (key_count < 0) fail("ERR Number of keys can't be negative");
  const Script* script = BySha ? find_script(call, 1) : &load_script(call, call[1]);
  if (script == nullptr) fail("NOSCRIPT No matching script. Please use EVAL.");
  const bool is_read_only = IsReadOnly || script->is_read_only;
  if (script->names_writes && !is_read_only) call.require_ownership();
  interpreter_of(call).run(call, *script, static_cast<std::size_t>(key_count), is_read_only);
}

void flush_scripts(Call& call) {
  if (call.size() > (call.is(2, "sync") || call.is(2, "async") ? 3U : 2U)) {
    fail("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  }
  Instance& instance = call.batch().instance();
  instance.check_access(call.client(), call.batch().database(), Access::write);
  instance.script_cache.clear();
  call.reply().ok();
}

void script_command(Call& call) {
  if (call.is(1, "load") && call.size() == 3) {
    call.reply().bulk(load_script(call, call[2]).sha);
  } else if (call.is(1, "exists") && call.size() > 2) {
    call.reply().array(call.size() - 2);
    for (std::size_t i = 2; i < call.size(); ++i) {
      call.reply().integer(find_script(call, i) != nullptr ? 1 : 0);
    }
  } else if (call.is(1, "flush")) {
    flush_scripts(call);
  } else if (call.is(1, "kill") && call.size() == 2) {
    fail("NOTBUSY No scripts in execution right now.");  // else see sessions/admission.cpp
  } else {
    call.fail_subcommand("EXISTS, FLUSH, KILL and LOAD");
  }
}

}  // namespace

std::span<const Command> script_commands() {
  constexpr unsigned flags = not_in_script | counts_keys;
  static constexpr std::array commands = {
      Command{"eval", -3, Access::read, no_keys, evaluate<false, false>, flags | may_write},
      Command{"evalsha", -3, Access::read, no_keys, evaluate<true, false>, flags | may_write},
      Command{"eval_ro", -3, Access::read, no_keys, evaluate<false, true>, flags},
      Command{"evalsha_ro", -3, Access::read, no_keys, evaluate<true, true>, flags},
      Command{"script", -2, Access::read, no_keys, script_command, runs_alone | not_in_script},
  };
  return commands;
}

}  // namespace rejoin::node::redis
