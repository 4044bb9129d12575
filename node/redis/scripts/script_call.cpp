#include "redis/scripts/script_call.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>

#include "redis/execution/batch.h"
#include "rejoin/crdt/hex.h"

namespace rejoin::node::redis {
namespace {

constexpr const char* not_allowed = "ERR This Redis command is not allowed from script";
constexpr std::size_t logged_bytes_max = 1024;

[[noreturn]] void fail_unknown(std::span<const std::string_view> words) {
  const std::string refusal = refusal_of(words.first(1));
  if (refusal.starts_with("ERR unknown")) fail("ERR Unknown Redis command called from script");
  fail(not_allowed + (':' + refusal.substr(refusal.find(' '))));
}

void select_own_database(const Call& call, std::int64_t number, Reply& reply) {
  if (number == call.database_number()) return reply.ok();
  if (number < 0 || number >= std::ssize(call.batch().instance().databases)) {
    fail("ERR DB index is out of range");
  }
  fail("ERR a script cannot select another database, because it is one transaction");
}

void dispatch(const ScriptCall& script, Reply& reply) {
  Call& call = script.call;
  const Command* command = find_command(script.words.front());
  if (command == nullptr) fail_unknown(script.words);
  if (!command->accepts(script.words.size())) {
    fail("ERR Wrong number of args calling Redis command from script");
  }
  if (command->name == "select") {
    return select_own_database(call, to_integer(script.words[1]), reply);
  }
  if ((command->flags & (not_in_script | not_in_multi | controls_multi)) != 0) {
    fail(not_allowed);
  }
  if ((command->flags & on_all_databases) != 0 && call.batch().instance().databases.size() > 1) {
    fail("ERR a script cannot change several databases, because it is one transaction");
  }
  if (script.is_read_only && (command->access == Access::write || command->name == "publish")) {
    fail("ERR Write commands are not allowed from read-only scripts.");
  }
  call.batch().run_for_script(call.client(), *command, script.words, reply);
}

}  // namespace

void ScriptCall::run_command(std::size_t reply_bytes_max) {
  output.clear();
  Reply reply(output, is_resp3, reply_bytes_max);
  try {
    dispatch(*this, reply);
  } catch (const WriteError&) {
    throw;
  } catch (const ReplyTooLarge&) {
    throw;
  } catch (const CommandError& error) {
    output.clear();
    reply.error(error.what());
  }
}

std::optional<bool> ScriptCall::is_allowed() const {
  const Command* command = find_command(words.front());
  if (command == nullptr) return std::nullopt;
  const Caller* caller = call.client().caller.get();
  const Access access = command->name == "publish" ? Access::write : command->access;
  if (caller == nullptr || access == Access::none) return true;
  if (access == Access::write && !Instance::has_write_access(call.client())) return false;
  const auto [first, last, step] = command->keys;
  if (first == 0) return caller->reaches(Path().map(keys_map));
  const std::ptrdiff_t size = std::ssize(words);
  for (std::ptrdiff_t i = first; i < size && i <= (last < 0 ? size + last : last); i += step) {
    const Name key(words[static_cast<std::size_t>(i)]);
    if (!caller->reaches(path_of_key(key.name()))) return false;
  }
  return true;
}

void ScriptCall::log(int redis_level) const {
  std::string message = "a script logged:";
  for (const std::string_view word : words) {
    if (message.size() < logged_bytes_max) message.append(" ").append(word, 0, logged_bytes_max);
  }
  message.resize(std::min(message.size(), logged_bytes_max));
  std::ranges::replace_if(
      message, [](char c) { return c < ' ' || c > '~'; }, '?');
  Batch& batch = call.batch();
  const std::string& space = batch.database().name;
  if (redis_level < notice_level) return batch.log({log_debug, "redis_script_log", message, space});
  batch.log(
      {redis_level == warning_level ? log_warn : log_info, "redis_script_log", message, space});
}

std::string sha1_of(std::string_view text) {
  std::array<unsigned char, 20> digest{};
  if (EVP_Digest(text.data(), text.size(), digest.data(), nullptr, EVP_sha1(), nullptr) != 1) {
    fail("ERR OpenSSL cannot compute SHA-1");
  }
  return to_hex(digest);
}

}  // namespace rejoin::node::redis
