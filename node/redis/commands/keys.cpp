// Commands on keys of any type, and on their expiry.
#include <algorithm>
#include <array>

#include "redis/commands/call.h"
#include "redis/commands/table.h"
#include "rejoin/crdt/types/subtree.h"

namespace rejoin::node::redis {
namespace {

void del(Call& call) {
  Progress progress = call.take_progress();
  for (; progress.argument + 1 < call.size(); ++progress.argument) {
    const Key key = call.key(call[progress.argument + 1]);
    if (progress.within_key.empty() && key.exists()) ++progress.count;
    if (!call.remove_in_steps(key, progress.within_key)) {
      return call.continue_from(std::move(progress));
    }
  }
  call.reply().count(progress.count);
}

void count_existing(Call& call) {
  call.reply().integer(std::ranges::count_if(
      call.from(1), [&](std::string_view key) { return call.key(key).exists(); }));
}

void type_of_key(Call& call) { call.reply().status(name_of(call.key(call[1]).type())); }

void copy_value(Call& call, const Key& from, const Key& to, std::string_view event) {
  const std::optional<std::int64_t> expiry_ms = call.expiry_ms(from);
  call.clear(to);
  MapRef keys = call.write();
  check(from.cell_type() == Type::counter
            ? write_scalar(keys, to.name(), from.found(), bytes_of(from.value()))
            : copy_child(keys, from.name(), to.name()));
  call.changed(to, EventClass::generic, event);
  call.set_expiry(to, expiry_ms);
}

void rename_key(Call& call) {
  const bool only_new = call.is(0, "renamenx");
  const Key from = call.key(call[1]);
  const Key to = call.key(call[2]);
  if (!from.exists()) fail("ERR no such key");
  if (from.bytes() != to.bytes() && !(only_new && to.exists())) {
    call.changed(from, EventClass::generic, "rename_from");
    copy_value(call, from, to, "rename_to");
    call.clear(from);
  }
  if (!only_new) return call.reply().ok();
  call.reply().integer(to.exists() ? 0 : 1);
}

void copy_key(Call& call) {
  bool replaces = false;
  for (std::size_t i = 3; i < call.size(); ++i) {
    if (call.is(i, "replace")) {
      replaces = true;
    } else if (!call.is(i, "db")) {
      fail_syntax();
    } else if (call.integer(++i) != call.database_number()) {
      fail("ERR COPY to another database is not supported: a transaction changes only one space");
    }
  }
  if (call[1] == call[2]) fail("ERR source and destination objects are the same");
  if (!replaces) call.require_ownership();
  const Key from = call.key(call[1]);
  const Key to = call.key(call[2]);
  const bool copies = from.exists() && (replaces || !to.exists());
  if (copies) copy_value(call, from, to, "copy_to");
  call.reply().integer(copies ? 1 : 0);
}

// The encoding is the data type. A value always belongs to exactly one key.
void object_of_key(Call& call) {
  if (call.size() != 3 || !(call.is(1, "encoding") || call.is(1, "refcount"))) {
    call.fail_subcommand("ENCODING and REFCOUNT");
  }
  const Key key = call.key(call[2]);
  if (!key.exists()) return call.reply().null();
  if (!call.is(1, "encoding")) return call.reply().integer(1);
  call.reply().bulk(key.found().is_float_counter ? "float_counter" : to_string(key.cell_type()));
}

void memory_of_key(Call& call) {
  if (!call.is(1, "usage") || call.size() < 3) call.fail_subcommand("USAGE");
  if (call.size() > 3 && (call.size() != 5 || !call.is(3, "samples") || call.integer(4) < 0)) {
    fail_syntax();
  }
  const Key key = call.key(call[2]);
  if (!key.exists()) return call.reply().null();
  call.reply().count(memory_of_child(call.read(), key.name()));
}

// ---- Expiry ----

struct ExpireConditions {
  explicit ExpireConditions(const Call& call) {
    for (std::size_t i = 3; i < call.size(); ++i) {
      const std::string word = call.lower_case(i);
      if (word != "nx" && word != "xx" && word != "gt" && word != "lt") {
        fail("ERR Unsupported option " + std::string(call[i]));
      }
      nx |= word == "nx";
      xx |= word == "xx";
      gt |= word == "gt";
      lt |= word == "lt";
    }
    if (nx && (xx || gt || lt)) {
      fail("ERR NX and XX, GT or LT options at the same time are not compatible");
    }
    if (gt && lt) fail("ERR GT and LT options at the same time are not compatible");
  }

  bool allow(std::optional<std::int64_t> present, std::int64_t wanted) const {
    if (!present) return !xx && !gt;
    return !nx && (!gt || wanted > *present) && (!lt || wanted < *present);
  }

  bool nx = false;
  bool xx = false;
  bool gt = false;
  bool lt = false;
};

template <std::int64_t UnitMs, bool IsAbsolute>
void expire_key(Call& call) {
  const ExpireConditions conditions(call);
  if (call.size() > 3) call.require_ownership();
  std::int64_t ms = 0;
  if (__builtin_mul_overflow(call.integer(2), UnitMs, &ms) ||
      __builtin_add_overflow(
          ms, IsAbsolute ? 0 : (ms > 0 ? call.ttl_start_ms() : call.trusted_ms()), &ms)) {
    fail("ERR invalid expire time in '" + call.lower_case(0) + "' command");
  }
  const Key key = call.key(call[1]);
  if (!key.exists() || !conditions.allow(call.expiry_ms(key), ms)) return call.reply().integer(0);
  call.reply().integer(1);
  if (ms <= call.trusted_ms()) return call.remove(key);
  call.set_expiry(key, ms, !IsAbsolute);
  call.changed(key, EventClass::generic, "expire");
}

template <std::int64_t UnitMs, bool IsAbsolute>
void time_to_live(Call& call) {
  const Key key = call.key(call[1]);
  const std::optional<std::int64_t> expiry_ms = call.expiry_ms(key);
  if (!expiry_ms) return call.reply().integer(key.exists() ? -1 : -2);
  const std::int64_t ms = std::max<std::int64_t>(*expiry_ms - (IsAbsolute ? 0 : call.now_ms()), 0);
  call.reply().integer((ms + UnitMs / 2) / UnitMs);
}

void persist_key(Call& call) {
  const Key key = call.key(call[1]);
  if (!call.expiry_ms(key)) return call.reply().integer(0);
  call.set_expiry(key, std::nullopt);
  call.changed(key, EventClass::generic, "persist");
  call.reply().integer(1);
}

}  // namespace

std::span<const Command> key_commands() {
  static constexpr std::array commands = {
      Command{"del", -2, Access::write, all_keys, del},
      Command{"unlink", -2, Access::write, all_keys, del},
      Command{"exists", -2, Access::read, all_keys, count_existing},
      Command{"touch", -2, Access::read, all_keys, count_existing},
      Command{"type", 2, Access::read, one_key, type_of_key},
      Command{"rename", 3, Access::write, two_keys, rename_key, is_exclusive},
      Command{"renamenx", 3, Access::write, two_keys, rename_key, is_exclusive},
      Command{"copy", -3, Access::write, two_keys, copy_key},
      Command{"object", -2, Access::read, {2, 2}, object_of_key},
      Command{"memory", -2, Access::read, {2, 2}, memory_of_key},
  };
  return commands;
}

std::span<const Command> expiry_commands() {
  static constexpr std::array commands = {
      Command{"expire", -3, Access::write, one_key, expire_key<1000, false>},
      Command{"pexpire", -3, Access::write, one_key, expire_key<1, false>},
      Command{"expireat", -3, Access::write, one_key, expire_key<1000, true>},
      Command{"pexpireat", -3, Access::write, one_key, expire_key<1, true>},
      Command{"persist", 2, Access::write, one_key, persist_key},
      Command{"ttl", 2, Access::read, one_key, time_to_live<1000, false>},
      Command{"pttl", 2, Access::read, one_key, time_to_live<1, false>},
      Command{"expiretime", 2, Access::read, one_key, time_to_live<1000, true>},
      Command{"pexpiretime", 2, Access::read, one_key, time_to_live<1, true>},
  };
  return commands;
}

}  // namespace rejoin::node::redis
