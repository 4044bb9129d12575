// Commands on sets.
#include <array>
#include <set>

#include "redis/collections/collection.h"
#include "redis/collections/commands.h"
#include "redis/commands/scan.h"
#include "rejoin/crdt/types/key_order.h"

namespace rejoin::node::redis {

namespace {

SetView set_at(const Call& call, std::string_view key) {
  return call.read().set(call.key(key, KeyType::set).name());
}

void set_changed(Call& call, const Key& key, std::string_view event) {
  call.changed(key, EventClass::set, event);
  if (call.read().set(key.name()).size() == 0) call.remove(key);
}

void reply_set(Call& call, const std::vector<Value>& members) {
  call.reply().set(members.size());
  for (const Value& member : members) call.reply_value(member);
}

// ---- Writing ----

// A member that is there already is written again, so that it survives a concurrent removal.
void sadd(Call& call) {
  const Key key = call.key(call[1], KeyType::set);
  SetRef set = call.write().set(key.name());
  const std::size_t before = set.size();
  for (const std::string_view member : call.from(2)) check(set.add(to_value(member)));
  call.reply().count(set.size() - before);
  if (set.size() > before) call.changed(key, EventClass::set, "sadd");
}

void srem(Call& call) {
  const Key key = call.key(call[1], KeyType::set);
  if (!key.exists()) return call.reply().count(0);
  SetRef set = call.write().set(key.name());
  const std::size_t before = set.size();
  for (const std::string_view member : call.from(2)) check(set.remove(to_value(member)));
  call.reply().count(before - set.size());
  if (set.size() < before) set_changed(call, key, "srem");
}

void smove(Call& call) {
  if (!call.key(call[1]).exists()) return call.reply().count(0);
  const Key source = call.key(call[1], KeyType::set);
  const Key destination = call.key(call[2], KeyType::set);
  const Value member = to_value(call[3]);
  const bool is_member = call.read().set(source.name()).contains(member);
  call.reply().count(is_member ? 1 : 0);
  if (!is_member || call[1] == call[2]) return;
  check(call.write().set(source.name()).remove(member));
  set_changed(call, source, "srem");
  if (call.read().set(destination.name()).contains(member)) return;
  check(call.write().set(destination.name()).add(member));
  call.changed(destination, EventClass::set, "sadd");
}

void spop(Call& call) {
  if (call.size() > 3) fail_syntax();
  const bool has_count = call.size() == 3;
  const auto count = static_cast<std::int64_t>(has_count ? to_count(call[2]) : 1);
  const Key key = call.key(call[1], KeyType::set);
  std::vector<Value> members;
  sample(call, KeyOrder(call.read().set(key.name())), count,
         [&](const Value& member) { members.push_back(member); });
  if (has_count) {
    reply_set(call, members);
  } else {
    members.empty() ? call.reply().null() : call.reply_value(members.front());
  }
  if (members.empty()) return;
  SetRef set = call.write().set(key.name());
  for (const Value& member : members) check(set.remove(member));
  set_changed(call, key, "spop");
}

// ---- Reading ----

void scard(Call& call) { call.reply().count(set_at(call, call[1]).size()); }

void smembers(Call& call) { reply_set(call, set_at(call, call[1]).elements()); }

void sismember(Call& call) {
  call.reply().count(set_at(call, call[1]).contains(to_value(call[2])) ? 1 : 0);
}

void smismember(Call& call) {
  const SetView set = set_at(call, call[1]);
  call.reply().array(call.size() - 2);
  for (const std::string_view member : call.from(2)) {
    call.reply().count(set.contains(to_value(member)) ? 1 : 0);
  }
}

void srandmember(Call& call) {
  if (call.size() > 3) fail_syntax();
  const bool has_count = call.size() == 3;
  const std::int64_t count = has_count ? to_signed_count(call[2]) : 1;
  const SetView set = set_at(call, call[1]);
  if (!has_count && set.size() == 0) return call.reply().null();
  call.reply().expect(sample_size(set.size(), count));
  if (has_count) call.reply().array(sample_size(set.size(), count));
  sample(call, KeyOrder(set), count, [&](const Value& member) { call.reply_value(member); });
}

void sscan(Call& call) {
  const ScanArguments scan = member_scan_arguments(call, KeyType::set);
  const SetView set = set_at(call, call[1]);
  const MemberPage page(scan, set.size());
  std::vector<std::string> items;
  for (const Value& member : KeyOrder(set).range(0, SIZE_MAX)) {
    if (std::string bytes = bytes_of(member); page.includes(bytes)) {
      items.push_back(std::move(bytes));
    }
  }
  page.reply(call.reply(), items);
}

// ---- Combining ----

using SetOperation = std::vector<Value> (*)(const std::vector<SetView>&);

std::vector<SetView> sets_at(const Call& call, std::span<const std::string_view> keys) {
  std::vector<SetView> sets;
  sets.reserve(keys.size());
  for (const std::string_view key : keys) sets.push_back(set_at(call, key));
  return sets;
}

std::vector<Value> intersect_sets(const std::vector<SetView>& sets) {
  std::vector<Value> members = std::ranges::min(sets, {}, &SetView::size).elements();
  for (const SetView& set : sets) {
    std::erase_if(members, [&](const Value& member) { return !set.contains(member); });
  }
  return members;
}

std::vector<Value> unite_sets(const std::vector<SetView>& sets) {
  std::set<Value> members;
  for (const SetView& set : sets) {
    for (Value& member : set.elements()) members.insert(std::move(member));
  }
  return {members.begin(), members.end()};
}

std::vector<Value> subtract_sets(const std::vector<SetView>& sets) {
  std::vector<Value> members = sets.front().elements();
  for (const SetView& set : std::span(sets).subspan(1)) {
    std::erase_if(members, [&](const Value& member) { return set.contains(member); });
  }
  return members;
}

template <SetOperation Combine>
void combine_sets(Call& call) {
  reply_set(call, Combine(sets_at(call, call.from(1))));
}

template <SetOperation Combine>
void store_combined_sets(Call& call) {
  const std::vector<Value> members = Combine(sets_at(call, call.from(2)));
  const Key destination = call.key(call[1]);
  call.reply().count(members.size());
  if (members.empty()) {
    if (destination.exists()) call.remove(destination);
    return;
  }
  call.clear(destination);
  SetRef set = call.write().set(destination.name());
  for (const Value& member : members) check(set.add(member));
  call.changed(destination, EventClass::set, call.lower_case(0));
}

void sintercard(Call& call) {
  const std::size_t key_count = to_count(call[1], 1, "ERR numkeys should be greater than 0");
  if (key_count > call.size() - 2) fail("ERR Number of keys can't be greater than number of args");
  const std::size_t limit = limit_option(call, 2 + key_count);
  const std::vector<SetView> sets = sets_at(call, call.from(2).first(key_count));
  call.reply().count(std::min(limit, intersect_sets(sets).size()));
}

}  // namespace

std::span<const Command> set_commands() {
  static constexpr std::array commands = {
      Command{"sadd", -3, Access::write, one_key, sadd},
      Command{"srem", -3, Access::write, one_key, srem},
      Command{"smove", 4, Access::write, two_keys, smove, is_exclusive},
      Command{"spop", -2, Access::write, one_key, spop, is_exclusive},
      Command{"scard", 2, Access::read, one_key, scard},
      Command{"smembers", 2, Access::read, one_key, smembers},
      Command{"sismember", 3, Access::read, one_key, sismember},
      Command{"smismember", -3, Access::read, one_key, smismember},
      Command{"srandmember", -2, Access::read, one_key, srandmember},
      Command{"sscan", -3, Access::read, one_key, sscan},
      Command{"sinter", -2, Access::read, all_keys, combine_sets<intersect_sets>},
      Command{"sunion", -2, Access::read, all_keys, combine_sets<unite_sets>},
      Command{"sdiff", -2, Access::read, all_keys, combine_sets<subtract_sets>},
      Command{"sinterstore", -3, Access::write, all_keys, store_combined_sets<intersect_sets>},
      Command{"sunionstore", -3, Access::write, all_keys, store_combined_sets<unite_sets>},
      Command{"sdiffstore", -3, Access::write, all_keys, store_combined_sets<subtract_sets>},
      Command{"sintercard", -3, Access::read, {2, 2}, sintercard},
  };
  return commands;
}

}  // namespace rejoin::node::redis
