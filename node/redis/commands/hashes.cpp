// Hashes: maps of registers and counters.
#include <algorithm>
#include <array>
#include <cmath>

#include "redis/collections/collection.h"
#include "redis/commands/scan.h"
#include "redis/commands/table.h"
#include "rejoin/crdt/types/large_values.h"
#include "rejoin/crdt/types/map_walk.h"
#include "rejoin/crdt/types/subtree.h"

namespace rejoin::node::redis {
namespace {

MapView hash_argument(const Call& call) {
  return call.read().map(call.key(call[1], KeyType::hash).name());
}

// Other interfaces can put collections into a hash, which Redis clients do not see.
bool is_field(Type type) {
  return type == Type::reg || type == Type::counter || type == Type::text ||
         type == Type::max_register || type == Type::min_register || type == Type::enable_flag ||
         type == Type::disable_flag || type == Type::bounded_counter;
}

std::vector<std::string> field_names(const MapView& hash) {
  std::vector<std::string> names;
  for_each_child(hash, [&](std::string_view name, Type type) {
    if (is_field(type)) names.emplace_back(name);
  });
  return names;
}

std::optional<Value> read_field(const MapView& hash, std::string_view field) {
  return find_named(hash, Name(field).name()).scalar;
}

void reply_field(Call& call, const std::optional<Value>& field) {
  if (!field) return call.reply().null();
  call.reply_value(*field);
}

std::size_t set_fields(Call& call) {
  if (call.size() % 2 != 0) call.fail_arity();
  const Key key = call.key(call[1], KeyType::hash);
  const MapRef hash = call.write().map(key.name());
  std::size_t added = 0;
  for (std::size_t i = 2; i < call.size(); i += 2) {
    const Name field(call[i]);
    const NamedValue before = find_named(hash, field.name());
    if (!before.scalar) ++added;
    check(write_scalar(hash, field.name(), before, call[i + 1]));
  }
  call.changed(key, EventClass::hash, "hset");
  return added;
}

void hset(Call& call) { call.reply().count(set_fields(call)); }

void hmset(Call& call) {
  set_fields(call);
  call.reply().ok();
}

void hsetnx(Call& call) {
  call.reply().count(read_field(hash_argument(call), call[2]) ? 0 : set_fields(call));
}

void hdel(Call& call) {
  const Key key = call.key(call[1], KeyType::hash);
  const MapView hash = call.read().map(key.name());
  std::size_t removed = 0;
  for (const std::string_view bytes : call.from(2)) {
    const Name field(bytes);
    if (!find_named(hash, field.name()).scalar) continue;
    check(call.write().map(key.name()).remove(field.name()));
    ++removed;
  }
  call.reply().count(removed);
  if (removed == 0) return;
  call.changed(key, EventClass::hash, "hdel");
  if (!hash.exists()) call.remove(key);
}

void hincrby(Call& call) {
  const std::int64_t amount = call.integer(3);
  const Key key = call.key(call[1], KeyType::hash);
  const Name field(call[2]);
  const NamedValue found = find_named(call.read().map(key.name()), field.name());
  const std::optional<std::int64_t> before =
      found.type ? integer_of(found.scalar.value_or(Value())) : 0;
  if (!before) fail("ERR hash value is not an integer");
  call.reply().integer(checked_sum(*before, amount));
  check(add_to_scalar(call.write().map(key.name()), field.name(), found, amount));
  call.changed(key, EventClass::hash, "hincrby");
}

void hincrbyfloat(Call& call) {
  const auto amount = parse_long_double(call[3]);
  if (!amount) fail("ERR value is not a valid float");
  if (!std::isfinite(*amount)) fail("ERR value is NaN or Infinity");
  const Key key = call.key(call[1], KeyType::hash);
  const Name field(call[2]);
  const NamedValue found = find_named(call.read().map(key.name()), field.name());
  const auto before =
      parse_long_double(found.type ? bytes_of(found.scalar.value_or(Value())) : "0");
  if (!before) fail("ERR hash value is not a float");
  const std::string sum = decimal_sum(*before, *amount);
  check(raise_scalar(call.write().map(key.name()), field.name(), found, sum));
  call.changed(key, EventClass::hash, "hincrbyfloat");
  call.reply().bulk(sum);
}

void hget(Call& call) { reply_field(call, read_field(hash_argument(call), call[2])); }

void hmget(Call& call) {
  const MapView hash = hash_argument(call);
  call.reply().array(call.size() - 2);
  for (const std::string_view field : call.from(2)) reply_field(call, read_field(hash, field));
}

void hexists(Call& call) { call.reply().integer(read_field(hash_argument(call), call[2]) ? 1 : 0); }

void hstrlen(Call& call) {
  const std::optional<Value> field = read_field(hash_argument(call), call[2]);
  call.reply().count(field ? bytes_of(*field).size() : 0);
}

void hlen(Call& call) {
  const MapView hash = hash_argument(call);
  Progress progress = call.take_progress();
  if (progress.position.empty() && !is_read_in_pages(hash)) {
    for_each_child(hash, [&](std::string_view, Type type) { progress.count += is_field(type); });
    return call.reply().count(progress.count);
  }
  constexpr std::size_t page_fields = 1024;
  const std::vector<Child> page = children_from(hash, "", progress.position, page_fields);
  for (const Child& child : page) {
    if (page.size() == page_fields && child.name == page.back().name) {
      progress.position = child.name;
      return call.continue_from(std::move(progress));
    }
    progress.count += is_field(child.type);
  }
  call.reply().count(progress.count);
}

// HGETALL, HKEYS and HVALS, in the same order on every node.
template <bool WithFields, bool WithValues>
void list_hash(Call& call) {
  const MapView hash = hash_argument(call);
  std::vector<std::string> names = field_names(hash);
  std::ranges::sort(names);
  if (WithFields && WithValues) {
    call.reply().map(names.size());
  } else {
    call.reply().array(names.size());
  }
  for (const std::string& name : names) {
    if (WithFields) call.reply().bulk(bytes_of_name(name));
    if (WithValues) reply_field(call, find_named(hash, name).scalar);
  }
}

void hrandfield(Call& call) {
  const std::int64_t count = call.size() > 2 ? to_signed_count(call[2]) : 1;
  const bool with_values = call.is(3, "withvalues");
  if (call.size() > (with_values ? 4U : 3U)) fail_syntax();
  if (with_values && std::abs(count) > INT64_MAX / 2) fail("ERR value is out of range");
  const MapView hash = hash_argument(call);
  std::vector<std::string> names = field_names(hash);
  Reply& reply = call.reply();
  if (names.empty()) return call.size() > 2 ? reply.array(0) : reply.null();

  const bool may_repeat = count < 0;
  const std::size_t picks = sample_size(names.size(), count);
  reply.expect(picks);
  if (call.size() > 2) reply.array(with_values && !reply.is_resp3() ? 2 * picks : picks);
  for (std::size_t i = 0; i < picks; ++i) {
    const std::size_t slot = may_repeat ? 0 : i;
    std::swap(names[slot], names[slot + call.random_below(names.size() - slot)]);
    if (with_values && reply.is_resp3()) reply.array(2);
    reply.bulk(bytes_of_name(names[slot]));
    if (with_values) reply_field(call, find_named(hash, names[slot]).scalar);
  }
}

void hscan(Call& call) {
  const ScanArguments scan = member_scan_arguments(call, KeyType::hash);
  const MapView hash = hash_argument(call);
  const std::vector<std::string> names = field_names(hash);
  const MemberPage page(scan, names.size());
  std::vector<std::string> items;
  for (const std::string& name : names) {
    std::string field = bytes_of_name(name);
    if (!page.includes(field)) continue;
    items.push_back(std::move(field));
    items.push_back(bytes_of(find_named(hash, name).scalar.value_or(Value())));
  }
  page.reply(call.reply(), items);
}

}  // namespace

std::span<const Command> hash_commands() {
  static constexpr std::array commands = {
      Command{"hset", -4, Access::write, one_key, hset},
      Command{"hmset", -4, Access::write, one_key, hmset},
      Command{"hsetnx", 4, Access::write, one_key, hsetnx, is_exclusive},
      Command{"hdel", -3, Access::write, one_key, hdel},
      Command{"hincrby", 4, Access::write, one_key, hincrby, is_increment},
      Command{"hincrbyfloat", 4, Access::write, one_key, hincrbyfloat, is_increment},
      Command{"hget", 3, Access::read, one_key, hget},
      Command{"hmget", -3, Access::read, one_key, hmget},
      Command{"hexists", 3, Access::read, one_key, hexists},
      Command{"hstrlen", 3, Access::read, one_key, hstrlen},
      Command{"hlen", 2, Access::read, one_key, hlen},
      Command{"hgetall", 2, Access::read, one_key, list_hash<true, true>},
      Command{"hkeys", 2, Access::read, one_key, list_hash<true, false>},
      Command{"hvals", 2, Access::read, one_key, list_hash<false, true>},
      Command{"hrandfield", -2, Access::read, one_key, hrandfield},
      Command{"hscan", -3, Access::read, one_key, hscan},
  };
  return commands;
}

}  // namespace rejoin::node::redis
