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

// A counter is hidden by a register of the same name.
bool is_field(const MapView& hash, std::string_view name, Type type) {
  return type == Type::reg || (type == Type::counter && !hash.contains(name, Type::reg));
}

std::vector<std::string> field_names(const MapView& hash) {
  std::vector<std::string> names;
  for_each_child(hash, [&](std::string_view name, Type type) {
    if (is_field(hash, name, type)) names.emplace_back(name);
  });
  return names;
}

std::optional<Scalar> read_field(const MapView& hash, std::string_view field) {
  return read_scalar(hash, Name(field).name());
}

void reply_field(Call& call, const std::optional<Scalar>& field) {
  if (!field) return call.reply().null();
  call.reply_value(field->value);
}

std::size_t set_fields(Call& call) {
  if (call.size() % 2 != 0) call.fail_arity();
  const Key key = call.key(call[1], KeyType::hash);
  const MapRef hash = call.write().map(key.name());
  std::size_t added = 0;
  for (std::size_t i = 2; i < call.size(); i += 2) {
    const Name field(call[i]);
    const std::optional<Scalar> before = read_scalar(hash, field.name());
    if (!before) ++added;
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
    if (!read_scalar(hash, field.name())) continue;
    check(remove_scalar(call.write().map(key.name()), field.name()));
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
  const std::optional<Scalar> scalar = read_scalar(call.read().map(key.name()), field.name());
  const std::optional<std::int64_t> before = scalar ? integer_of(scalar->value) : 0;
  if (!before) fail("ERR hash value is not an integer");
  call.reply().integer(checked_sum(*before, amount));
  check(add_to_scalar(call.write().map(key.name()), field.name(), scalar, amount));
  call.changed(key, EventClass::hash, "hincrby");
}

void hincrbyfloat(Call& call) {
  const auto amount = parse_long_double(call[3]);
  if (!amount) fail("ERR value is not a valid float");
  if (!std::isfinite(*amount)) fail("ERR value is NaN or Infinity");
  const Key key = call.key(call[1], KeyType::hash);
  const Name field(call[2]);
  const std::optional<Scalar> scalar = read_scalar(call.read().map(key.name()), field.name());
  const auto before = parse_long_double(scalar ? bytes_of(scalar->value) : "0");
  if (!before) fail("ERR hash value is not a float");
  const std::string sum = decimal_sum(*before, *amount);
  check(raise_scalar(call.write().map(key.name()), field.name(), scalar, sum));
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
  const std::optional<Scalar> field = read_field(hash_argument(call), call[2]);
  call.reply().count(field ? bytes_of(field->value).size() : 0);
}

void hlen(Call& call) {
  const MapView hash = hash_argument(call);
  Progress progress = call.take_progress();
  if (progress.position.empty() && !is_read_in_pages(hash)) {
    for_each_child(hash, [&](std::string_view name, Type type) {
      progress.count += is_field(hash, name, type);
    });
    return call.reply().count(progress.count);
  }
  constexpr std::size_t page_fields = 1024;
  const std::vector<Child> page = children_from(hash, "", progress.position, page_fields);
  for (const Child& child : page) {
    // The next page begins with all types of the last name.
    if (page.size() == page_fields && child.name == page.back().name) {
      progress.position = child.name;
      return call.continue_from(std::move(progress));
    }
    progress.count += is_field(hash, child.name, child.type);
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
    if (WithValues) reply_field(call, read_scalar(hash, name));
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
    if (with_values) reply_field(call, read_scalar(hash, names[slot]));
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
    items.push_back(bytes_of(read_scalar(hash, name).value_or(Scalar()).value));
  }
  page.reply(call.reply(), items);
}

}  // namespace

std::span<const Command> hash_commands() {
  static constexpr std::array commands = {
      Command{"hset", -4, Access::write, one_key, hset},
      Command{"hmset", -4, Access::write, one_key, hmset},
      Command{"hsetnx", 4, Access::write, one_key, hsetnx},
      Command{"hdel", -3, Access::write, one_key, hdel},
      Command{"hincrby", 4, Access::write, one_key, hincrby},
      Command{"hincrbyfloat", 4, Access::write, one_key, hincrbyfloat},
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
