// Strings and counters.
#include "redis/commands/strings.h"

#include <algorithm>
#include <array>

#include "redis/commands/table.h"
#include "rejoin/crdt/limits.h"

namespace rejoin::node::redis {

void store_string(Call& call, const Key& key, std::string_view bytes, std::string_view event) {
  check(write_scalar(call.write(), key.name(), key.found(), bytes));
  call.changed(key, EventClass::string, event);
}

void check_string_size(std::uint64_t size) {
  if (size <= limits::value_bytes_max) return;
  fail("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
}

namespace {

void reply_string(Call& call, const Key& key) {
  if (key.type() != KeyType::string) return call.reply().null();
  call.reply_value(key.value());
}

// The options of SET and GETEX.
struct SetOptions {
  bool only_new = false;
  bool only_existing = false;
  bool returns_old = false;
  std::string expiry_option = {};  // ex, px, exat, pxat, keepttl or persist
  std::optional<std::string_view> time = {};

  static SetOptions of(const Call& call, std::size_t first, bool is_set) {
    SetOptions options;
    for (std::size_t i = first; i < call.size(); ++i) {
      const std::string word = call.lower_case(i);
      const bool has_time = word == "ex" || word == "px" || word == "exat" || word == "pxat";
      if (is_set && word == "nx" && !options.only_existing) {
        options.only_new = true;
      } else if (is_set && word == "xx" && !options.only_new) {
        options.only_existing = true;
      } else if (is_set && word == "get") {
        options.returns_old = true;
      } else if ((has_time || word == (is_set ? "keepttl" : "persist")) &&
                 (options.expiry_option.empty() || options.expiry_option == word)) {
        options.expiry_option = word;
        if (has_time) options.time = call[++i];
      } else {
        fail_syntax();
      }
    }
    return options;
  }

  bool is_ttl() const { return !expiry_option.ends_with("at"); }

  std::optional<std::int64_t> expiry_ms(const Call& call) const {
    if (!time) return std::nullopt;
    std::int64_t ms = to_integer(*time);
    if (ms <= 0 || __builtin_mul_overflow(ms, expiry_option[0] == 'e' ? 1000 : 1, &ms) ||
        __builtin_add_overflow(ms, is_ttl() ? call.ttl_start_ms() : 0, &ms)) {
      fail("ERR invalid expire time in '" + call.lower_case(0) + "' command");
    }
    return ms;
  }
};

// Replaces a key of any type, and its expiry.
void overwrite(Call& call, const Key& key, std::string_view bytes,
               std::optional<std::int64_t> expiry_ms = {}, bool is_ttl = false) {
  if (key.type() != KeyType::string) call.clear(key);
  store_string(call, key, bytes, "set");
  call.set_expiry(key, expiry_ms, is_ttl);
}

void overwrite_until(Call& call, const Key& key, std::string_view bytes, std::int64_t expiry_ms,
                     bool is_ttl) {
  if (expiry_ms <= call.trusted_ms()) {
    if (key.exists()) call.remove(key);
    return;
  }
  overwrite(call, key, bytes, expiry_ms, is_ttl);
  call.changed(key, EventClass::generic, "expire");
}

void set_string(Call& call) {
  const SetOptions options = SetOptions::of(call, 3, true);
  const std::optional<std::int64_t> expiry_ms = options.expiry_ms(call);
  if (options.only_new || options.only_existing || options.returns_old) call.require_ownership();
  const Key key = options.returns_old ? call.key(call[1], KeyType::string) : call.key(call[1]);
  if (options.returns_old) reply_string(call, key);
  if (key.exists() ? options.only_new : options.only_existing) {
    if (!options.returns_old) call.reply().null();
    return;
  }
  if (expiry_ms) {
    overwrite_until(call, key, call[2], *expiry_ms, options.is_ttl());
  } else {
    overwrite(call, key, call[2],
              options.expiry_option.empty() ? std::nullopt : call.expiry_ms(key));
  }
  if (!options.returns_old) call.reply().ok();
}

void setex(Call& call) {
  const SetOptions options{.expiry_option = call.is(0, "setex") ? "ex" : "px", .time = call[2]};
  const std::int64_t expiry_ms = options.expiry_ms(call).value_or(0);
  overwrite_until(call, call.key(call[1]), call[3], expiry_ms, true);
  call.reply().ok();
}

void setnx(Call& call) {
  const Key key = call.key(call[1]);
  if (!key.exists()) overwrite(call, key, call[2]);
  call.reply().integer(key.exists() ? 0 : 1);
}

void overwrite_all(Call& call) {
  for (std::size_t i = 1; i < call.size(); i += 2) overwrite(call, call.key(call[i]), call[i + 1]);
}

void mset(Call& call) {
  if (call.size() % 2 == 0) call.fail_arity();
  overwrite_all(call);
  call.reply().ok();
}

void msetnx(Call& call) {
  if (call.size() % 2 == 0) call.fail_arity();
  for (std::size_t i = 1; i < call.size(); i += 2) {
    if (call.key(call[i]).exists()) return call.reply().integer(0);
  }
  overwrite_all(call);
  call.reply().integer(1);
}

void get_string(Call& call) { reply_string(call, call.key(call[1], KeyType::string)); }

void mget(Call& call) {
  call.reply().array(call.size() - 1);
  for (const std::string_view key : call.from(1)) reply_string(call, call.key(key));
}

void getset(Call& call) {
  const Key key = call.key(call[1], KeyType::string);
  reply_string(call, key);
  overwrite(call, key, call[2]);
}

void getdel(Call& call) {
  const Key key = call.key(call[1], KeyType::string);
  reply_string(call, key);
  if (key.exists()) call.remove(key);
}

void getex(Call& call) {
  const SetOptions options = SetOptions::of(call, 2, false);
  const Key key = call.key(call[1], KeyType::string);
  reply_string(call, key);
  if (!key.exists() || options.expiry_option.empty()) return;
  const std::optional<std::int64_t> expiry_ms = options.expiry_ms(call);
  if (expiry_ms && *expiry_ms <= call.trusted_ms()) return call.remove(key);
  if (!expiry_ms && !call.expiry_ms(key)) return;
  call.set_expiry(key, expiry_ms, options.is_ttl());
  call.changed(key, EventClass::generic, expiry_ms ? "expire" : "persist");
}

void string_length(Call& call) {
  call.reply().count(bytes_of(call.key(call[1], KeyType::string).value()).size());
}

void append_string(Call& call) {
  const Key key = call.key(call[1], KeyType::string);
  const std::string bytes = bytes_of(key.value()).append(call[2]);
  check_string_size(bytes.size());
  store_string(call, key, bytes, "append");
  call.reply().count(bytes.size());
}

void getrange(Call& call) {
  std::int64_t first = call.integer(2);
  std::int64_t last = call.integer(3);
  const std::string bytes = bytes_of(call.key(call[1], KeyType::string).value());
  const std::int64_t size = std::ssize(bytes);
  if (first < 0 && last < 0 && first > last) return call.reply().bulk("");
  if (first < 0) first = std::max<std::int64_t>(first + size, 0);
  if (last < 0) last = std::max<std::int64_t>(last + size, 0);
  last = std::min(last, size - 1);
  if (first > last) return call.reply().bulk("");
  call.reply().bulk(std::string_view(bytes).substr(static_cast<std::size_t>(first),
                                                   static_cast<std::size_t>(last - first + 1)));
}

void setrange(Call& call) {
  if (call.integer(2) < 0) fail("ERR offset is out of range");
  const auto offset = static_cast<std::size_t>(call.integer(2));
  const std::string_view part = call[3];
  const Key key = call.key(call[1], KeyType::string);
  std::string bytes = bytes_of(key.value());
  if (!part.empty()) {
    check_string_size(offset + part.size());
    bytes.resize(std::max(bytes.size(), offset + part.size()));
    store_string(call, key, bytes.replace(offset, part.size(), part), "setrange");
  }
  call.reply().count(bytes.size());
}

void add_integer(Call& call, std::int64_t amount) {
  const Key key = call.key(call[1], KeyType::string);
  const std::optional<std::int64_t> before = key.exists() ? integer_of(key.value()) : 0;
  if (!before) fail("ERR value is not an integer or out of range");
  call.reply().integer(checked_sum(*before, amount));
  check(add_to_scalar(call.write(), key.name(), key.found(), amount));
  call.changed(key, EventClass::string, "incrby");
}

void incr(Call& call) { add_integer(call, 1); }
void decr(Call& call) { add_integer(call, -1); }
void incrby(Call& call) { add_integer(call, call.integer(2)); }

void decrby(Call& call) {
  if (call.integer(2) == INT64_MIN) fail("ERR decrement would overflow");
  add_integer(call, -call.integer(2));
}

void incrbyfloat(Call& call) {
  const Key key = call.key(call[1], KeyType::string);
  const auto before = parse_long_double(key.exists() ? bytes_of(key.value()) : "0");
  const auto amount = parse_long_double(call[2]);
  if (!before || !amount) fail("ERR value is not a valid float");
  const std::string sum = decimal_sum(*before, *amount);
  check(raise_scalar(call.write(), key.name(), key.found(), sum));
  call.changed(key, EventClass::string, "incrbyfloat");
  call.reply().bulk(sum);
}

}  // namespace

std::span<const Command> string_commands() {
  static constexpr std::array commands = {
      Command{"get", 2, Access::read, one_key, get_string},
      Command{"mget", -2, Access::read, all_keys, mget},
      Command{"strlen", 2, Access::read, one_key, string_length},
      Command{"getrange", 4, Access::read, one_key, getrange},
      Command{"substr", 4, Access::read, one_key, getrange},
      Command{"set", -3, Access::write, one_key, set_string},
      Command{"setex", 4, Access::write, one_key, setex},
      Command{"psetex", 4, Access::write, one_key, setex},
      Command{"setnx", 3, Access::write, one_key, setnx, is_exclusive},
      Command{"mset", -3, Access::write, {1, -1, 2}, mset},
      Command{"msetnx", -3, Access::write, {1, -1, 2}, msetnx, is_exclusive},
      Command{"getset", 3, Access::write, one_key, getset, is_exclusive},
      Command{"getdel", 2, Access::write, one_key, getdel, is_exclusive},
      Command{"getex", -2, Access::write, one_key, getex},
      Command{"append", 3, Access::write, one_key, append_string},
      Command{"setrange", 4, Access::write, one_key, setrange},
      Command{"incr", 2, Access::write, one_key, incr, is_increment},
      Command{"decr", 2, Access::write, one_key, decr, is_increment},
      Command{"incrby", 3, Access::write, one_key, incrby, is_increment},
      Command{"decrby", 3, Access::write, one_key, decrby, is_increment},
      Command{"incrbyfloat", 3, Access::write, one_key, incrbyfloat, is_increment},
  };
  return commands;
}

}  // namespace rejoin::node::redis
