// One command while it runs: its arguments, its database and its reply.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redis/commands/layout.h"
#include "redis/protocol/command_error.h"
#include "redis/protocol/numbers.h"
#include "redis/protocol/reply.h"

namespace rejoin::node::redis {

class Batch;
class KeyCursors;
struct Client;

inline char to_lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

// The words of a request. The first is the command's name.
class Arguments {
 public:
  explicit Arguments(std::span<const std::string_view> words) : words_(words) {}

  std::size_t size() const { return words_.size(); }
  // Beyond the end, it fails the command with a syntax error.
  std::string_view operator[](std::size_t index) const {
    if (index >= words_.size()) fail_syntax();
    return words_[index];
  }
  std::span<const std::string_view> from(std::size_t index) const { return words_.subspan(index); }
  // Ignores case. `word` is in lower case.
  bool is(std::size_t index, std::string_view word) const;
  std::int64_t integer(std::size_t index) const { return to_integer((*this)[index]); }
  std::string lower_case(std::size_t index) const;
  [[noreturn]] void fail_arity() const;
  [[noreturn]] void fail_subcommand(std::string_view supported) const;

 private:
  std::span<const std::string_view> words_;
};

// The classes of keyspace notifications, by their letters in notify-keyspace-events.
enum class EventClass : char {
  generic = 'g',
  string = '$',
  list = 'l',
  set = 's',
  hash = 'h',
  zset = 'z',
  stream = 't',
};

// A command's wish to run again when one of these keys has this type, and has changed.
struct Blocking {
  std::vector<std::string> keys;
  KeyType type = KeyType::none;
  std::chrono::milliseconds timeout{0};   // 0: none
  std::vector<std::string> request = {};  // if not empty, it runs instead of the original one
};

// How far a command that works in steps has come.
struct Progress {
  std::string position = {};
  std::size_t count = 0;
  std::string output = {};
  std::size_t argument = 0;
  std::optional<std::size_t> remaining = {};
  std::string within_key = {};  // for Call::remove_in_steps()
};

// Handlers run under the node's lock, in a transaction that other clients' commands may share. A
// handler can run again after its writes were undone, so it must have no effects except through
// this class. It should fail before it calls write(): a later failure is correct, but slow.
class Call : public Arguments {
 public:
  Call(Batch& batch, Client& client, std::span<const std::string_view> words, Reply& reply)
      : Arguments(words), batch_(batch), client_(client), reply_(reply) {}

  Reply& reply() { return reply_; }
  void reply_value(const Value& value);  // as a bulk string
  std::int64_t now_ms() const;           // since 1970; the same throughout a transaction
  // The latest time that is known to have passed. A later deadline must not delete a key, because
  // this node's clock may be ahead.
  std::int64_t trusted_ms() const;
  // The time from which a relative TTL counts. Fails with TRYAGAIN if the clock is unreliable.
  std::int64_t ttl_start_ms() const;
  std::int64_t database_number() const;
  std::uint64_t random_below(std::uint64_t bound);

  // ---- Keys ----

  // Looks a key up, and checks that the client may access it.
  Key key(std::string_view bytes) const;
  // The same, and fails with WRONGTYPE if it exists with another type.
  Key key(std::string_view bytes, KeyType expected) const;
  void check_access_to_all_keys() const;
  bool has_evicted() const;  // whether the database is larger than the cache
  // The map of all keys, as in `call.read().list(key.name())`. Views of absent keys are empty.
  MapView read() const;
  MapRef write();  // only for commands that are declared as writing

  // Call it after each change of a key, with the name of its keyspace event, such as "lpush". It
  // aborts transactions that WATCH the key, and wakes blocked clients.
  void changed(const Key& key, EventClass kind, std::string_view event);
  // Removes the key, with its expiry, before it is overwritten.
  void clear(const Key& key);
  // The same, and reports the event "del". Also for a collection that has become empty.
  void remove(const Key& key);
  // The same in steps, if the key is too large for one. Returns false if the command must continue
  // with this `position`, which is empty before and after a key.
  bool remove_in_steps(const Key& key, std::string& position);
  void remove_all_keys();

  std::optional<std::int64_t> expiry_ms(const Key& key) const;
  // `is_ttl`: the time was counted from ttl_start_ms().
  void set_expiry(const Key& key, std::optional<std::int64_t> time_ms, bool is_ttl = false);

  // ---- Exclusive writes ----

  // Call it before a write, or a refusal to write, that depends on being first. Unless this node
  // owns the database, the whole job is undone. It runs again, or fails with TRYAGAIN.
  void require_ownership() const;
  // The same for an increment, which goes on if the owner is unreachable.
  void prefer_ownership() const;
  // Whether a blocking pop must block although there is an element, because the owner is
  // unreachable. It is retried. Workers survive a pop that times out, but often not an error.
  bool blocks_for_owner() const;

  // ---- Blocking ----

  // In seconds, as BLPOP takes it.
  std::chrono::milliseconds timeout_argument(std::size_t index) const;
  // Call it instead of replying. The handler runs again, in the order in which clients blocked,
  // after a write on any node, and may then block again: its deadline and its place stay. At the
  // deadline, and at once inside MULTI or a script, the reply is a null array.
  void block(Blocking blocking);
  bool may_block() const;  // false inside MULTI and scripts
  // When the handler runs again: the key that caused it.
  std::optional<std::string_view> ready_key() const;

  // ---- Long commands ----

  // Call it instead of replying. The handler runs again after other clients have had a turn, and
  // take_progress() then returns this. Inside MULTI or a script it runs again at once.
  void continue_from(Progress progress);
  Progress take_progress();
  KeyCursors& cursors() const;  // of the database

  // For commands on the server and the connection (redis/sessions/).
  Batch& batch() const { return batch_; }
  Client& client() const { return client_; }

 private:
  Batch& batch_;
  Client& client_;
  Reply& reply_;
  std::optional<std::string> created_;  // the last key that changed() saw as new
};

// The error of a write that the data types or the store refuse. It aborts a whole MULTI or script.
class WriteError : public CommandError {
 public:
  explicit WriteError(const Error& error);
  explicit WriteError(const std::string& reply) : CommandError(reply) {}
};
inline void check(const Status& status) {
  if (!status) throw WriteError(status.error());
}

}  // namespace rejoin::node::redis
