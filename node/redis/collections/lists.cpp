// Commands on lists.
#include <array>
#include <cstdlib>

#include "redis/collections/collection.h"
#include "redis/collections/commands.h"
#include "rejoin/crdt/types/large_values.h"

namespace rejoin::node::redis {

namespace {

constexpr bool left_end = true;
constexpr bool right_end = false;

bool is_left(const Call& call, std::size_t index) {
  return is_first_of(call, index, "left", "right");
}

ListView list_of(const Call& call, const Key& key) { return call.read().list(key.name()); }

// Nothing if the index, which may count from the end, is outside of the list.
std::optional<std::size_t> position_in(const ListView& list, std::int64_t index) {
  const auto size = static_cast<std::int64_t>(list.size());
  if (index < -size || index >= size) return std::nullopt;
  return static_cast<std::size_t>(index < 0 ? index + size : index);
}

void list_changed(Call& call, const Key& key, std::string_view event) {
  call.changed(key, EventClass::list, event);
  if (list_of(call, key).size() == 0) call.remove(key);
}

// ---- Pushing ----

template <bool Left, bool OnlyIfExists>
void push_elements(Call& call) {
  const Key key = call.key(call[1], KeyType::list);
  if (OnlyIfExists && !key.exists()) return call.reply().count(0);
  std::vector<Value> values;
  values.reserve(call.size() - 2);
  for (const std::string_view element : call.from(2)) values.push_back(to_value(element));
  if (Left) std::ranges::reverse(values);
  ListRef list = call.write().list(key.name());
  check(list.insert(Left ? 0 : list.size(), values));
  call.reply().count(list.size());
  call.changed(key, EventClass::list, Left ? "lpush" : "rpush");
}

void linsert(Call& call) {
  const bool is_after = is_first_of(call, 2, "after", "before");
  const Key key = call.key(call[1], KeyType::list);
  if (!key.exists()) return call.reply().count(0);
  const ListView list = list_of(call, key);
  const Value pivot = to_value(call[3]);
  const std::size_t size = list.size();
  std::size_t at = 0;
  while (at < size && *list.at(at) != pivot) ++at;
  if (at == size) return call.reply().integer(-1);
  check(call.write().list(key.name()).insert(is_after ? at + 1 : at, to_value(call[4])));
  call.changed(key, EventClass::list, "linsert");
  call.reply().count(size + 1);
}

void lset(Call& call) {
  const Key key = call.key(call[1], KeyType::list);
  if (!key.exists()) fail("ERR no such key");
  const std::optional<std::size_t> at = position_in(list_of(call, key), call.integer(2));
  if (!at) fail("ERR index out of range");
  check(call.write().list(key.name()).set(*at, to_value(call[3])));
  call.changed(key, EventClass::list, "lset");
  call.reply().ok();
}

// ---- Popping ----

// Replies with each of the elements, of which the list must have so many.
void pop_and_reply(Call& call, const Key& key, bool left, std::size_t count) {
  if (count == 0) return;
  const ListView list = list_of(call, key);
  const std::size_t size = list.size();
  for (std::size_t i = 0; i < count; ++i) call.reply_value(*list.at(left ? i : size - 1 - i));
  check(call.write().list(key.name()).remove(left ? 0 : size - count, count));
  list_changed(call, key, left ? "lpop" : "rpop");
}

void pop_array(Call& call, const Key& key, bool left, std::size_t count) {
  count = std::min(count, list_of(call, key).size());
  call.reply().array(count);
  pop_and_reply(call, key, left, count);
}

template <bool Left>
void pop_elements(Call& call) {
  if (call.size() > 3) call.fail_arity();
  const bool has_count = call.size() == 3;
  const std::size_t count = has_count ? to_count(call[2]) : 1;
  const std::optional<Key> key = first_with_elements(call, call.from(1).first(1), KeyType::list);
  if (!key) return has_count ? call.reply().null_array() : call.reply().null();
  has_count ? pop_array(call, *key, Left, count) : pop_and_reply(call, *key, Left, 1);
}

template <bool Left>
void pop_element_or_block(Call& call) {
  const std::chrono::milliseconds timeout = call.timeout_argument(call.size() - 1);
  const auto keys = call.from(1).first(call.size() - 2);
  const std::optional<Key> key = first_with_elements(call, keys, KeyType::list);
  if (!key) return block_on(call, keys, KeyType::list, timeout);
  call.reply().array(2);
  call.reply().bulk(key->bytes());
  pop_and_reply(call, *key, Left, 1);
}

bool pop_from_first_list(Call& call, const MultiPop& pop) {
  const std::optional<Key> key = first_with_elements(call, pop.keys, KeyType::list);
  if (!key) return false;
  call.reply().array(2);
  call.reply().bulk(key->bytes());
  pop_array(call, *key, pop.from_front, pop.count);
  return true;
}

void lmpop(Call& call) {
  if (!pop_from_first_list(call, MultiPop(call, 1, "left", "right"))) call.reply().null_array();
}

void blmpop(Call& call) {
  const MultiPop pop(call, 2, "left", "right");
  const std::chrono::milliseconds timeout = call.timeout_argument(1);
  if (!pop_from_first_list(call, pop)) block_on(call, pop.keys, KeyType::list, timeout);
}

// ---- Moving ----

// With a timeout, it blocks while the source is empty.
void move_element(Call& call, bool from_left, bool to_left,
                  std::optional<std::chrono::milliseconds> timeout = std::nullopt) {
  const auto keys = call.from(1).first(1);
  const std::optional<Key> source = first_with_elements(call, keys, KeyType::list);
  if (!source && timeout && call.may_block()) return block_on(call, keys, KeyType::list, *timeout);
  if (!source) return call.reply().null();
  const Key destination = call.key(call[2], KeyType::list);

  ListRef from = call.write().list(source->name());
  const std::size_t at = from_left ? 0 : from.size() - 1;
  const Value element = *from.at(at);
  if (call[1] == call[2]) {  // concurrent moves leave one element, unlike pops and pushes
    check(from.move(at, to_left ? 0 : from.size() - 1));
  } else {
    ListRef to = call.write().list(destination.name());
    check(to.insert(to_left ? 0 : to.size(), element));
    check(from.remove(at));
  }
  call.changed(destination, EventClass::list, to_left ? "lpush" : "rpush");
  list_changed(call, *source, from_left ? "lpop" : "rpop");
  call.reply_value(element);
}

void lmove(Call& call) { move_element(call, is_left(call, 3), is_left(call, 4)); }

void blmove(Call& call) {
  const bool from_left = is_left(call, 3);
  const bool to_left = is_left(call, 4);
  move_element(call, from_left, to_left, call.timeout_argument(5));
}

void rpoplpush(Call& call) { move_element(call, right_end, left_end); }
void brpoplpush(Call& call) { move_element(call, right_end, left_end, call.timeout_argument(3)); }

// ---- Removing ----

// The positions of at most `count` equal elements, among the first `examined` from one end.
std::vector<std::size_t> find_elements(const ListView& list, const Value& wanted, bool from_left,
                                       std::size_t count, std::size_t examined) {
  const std::size_t size = list.size();
  std::vector<std::size_t> found;
  for (std::size_t i = 0; i < std::min(size, examined) && found.size() < count; ++i) {
    const std::size_t at = from_left ? i : size - 1 - i;
    if (*list.at(at) == wanted) found.push_back(at);
  }
  return found;
}

void lrem(Call& call) {
  const std::int64_t count = call.integer(2);
  const Key key = call.key(call[1], KeyType::list);
  const auto magnitude = static_cast<std::size_t>(count);
  const std::size_t most = count == 0 ? SIZE_MAX : count < 0 ? 0 - magnitude : magnitude;
  std::vector<std::size_t> found =
      find_elements(list_of(call, key), to_value(call[3]), count >= 0, most, SIZE_MAX);
  call.reply().count(found.size());
  if (found.empty()) return;
  if (count >= 0) std::ranges::reverse(found);
  ListRef list = call.write().list(key.name());
  for (const std::size_t at : found) check(list.remove(at));
  list_changed(call, key, "lrem");
}

void ltrim(Call& call) {
  const std::int64_t start = call.integer(2);
  const std::int64_t stop = call.integer(3);
  const Key key = call.key(call[1], KeyType::list);
  Progress progress = call.take_progress();
  if (!key.exists()) return call.reply().ok();
  ListRef list = call.write().list(key.name());
  // Between the steps of a long trim, these are the elements that remain to be removed at each end.
  std::size_t& front = progress.count;
  std::size_t& back = progress.argument;
  if (front + back == 0) {
    const Positions kept = Positions::of_indexes(start, stop, list.size());
    front = kept.first;
    back = list.size() - kept.last;
  }
  for (std::size_t* end : {&back, &front}) {
    *end = std::min(*end, list.size());
    const std::size_t at = end == &back ? list.size() - back : 0;
    const std::size_t count = removable_at_once(list, at, *end);
    check(list.remove(at, count));
    *end -= count;
  }
  if (front + back > 0 && list.size() > 0) return call.continue_from(std::move(progress));
  call.reply().ok();
  list_changed(call, key, "ltrim");
}

// ---- Reading ----

void llen(Call& call) {
  call.reply().count(list_of(call, call.key(call[1], KeyType::list)).size());
}

void lindex(Call& call) {
  const Key key = call.key(call[1], KeyType::list);
  if (!key.exists()) return call.reply().null();
  const ListView list = list_of(call, key);
  const std::optional<std::size_t> at = position_in(list, call.integer(2));
  at ? call.reply_value(*list.at(*at)) : call.reply().null();
}

void lrange(Call& call) {
  const std::int64_t start = call.integer(2);
  const std::int64_t stop = call.integer(3);
  const ListView list = list_of(call, call.key(call[1], KeyType::list));
  const Positions range = Positions::of_indexes(start, stop, list.size());
  call.reply().array(range.size());
  for (std::size_t at = range.first; at < range.last; ++at) call.reply_value(*list.at(at));
}

void lpos(Call& call) {
  std::int64_t rank = 1;
  std::optional<std::size_t> count;
  std::size_t examined = 0;
  for (std::size_t i = 3; i < call.size(); i += 2) {
    const std::string_view value = call[i + 1];
    if (call.is(i, "rank")) {
      rank = to_signed_count(value);
      if (rank == 0) {
        fail(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... "
            "or use negative to start from the end of the list");
      }
    } else if (call.is(i, "count")) {
      count = to_count(value, 0, "ERR COUNT can't be negative");
    } else if (call.is(i, "maxlen")) {
      examined = to_count(value, 0, "ERR MAXLEN can't be negative");
    } else {
      fail_syntax();
    }
  }
  const ListView list = list_of(call, call.key(call[1], KeyType::list));
  const auto skipped = static_cast<std::size_t>(std::abs(rank) - 1);
  const std::vector<std::size_t> found = find_elements(
      list, to_value(call[2]), rank > 0, count == 0U ? SIZE_MAX : skipped + count.value_or(1),
      examined == 0 ? SIZE_MAX : examined);
  const auto matches = std::span(found).subspan(std::min(skipped, found.size()));
  if (!count && matches.empty()) return call.reply().null();
  if (count) call.reply().array(matches.size());
  for (const std::size_t at : matches) call.reply().count(at);
}

}  // namespace

std::span<const Command> list_commands() {
  static constexpr std::array commands = {
      Command{"lpush", -3, Access::write, one_key, push_elements<left_end, false>},
      Command{"rpush", -3, Access::write, one_key, push_elements<right_end, false>},
      Command{"lpushx", -3, Access::write, one_key, push_elements<left_end, true>, is_exclusive},
      Command{"rpushx", -3, Access::write, one_key, push_elements<right_end, true>, is_exclusive},
      Command{"linsert", 5, Access::write, one_key, linsert},
      Command{"lset", 4, Access::write, one_key, lset},
      Command{"lpop", -2, Access::write, one_key, pop_elements<left_end>, is_exclusive},
      Command{"rpop", -2, Access::write, one_key, pop_elements<right_end>, is_exclusive},
      Command{"blpop", -3, Access::write, {1, -2}, pop_element_or_block<left_end>},
      Command{"brpop", -3, Access::write, {1, -2}, pop_element_or_block<right_end>},
      Command{"lmpop", -4, Access::write, {2, 2}, lmpop, is_exclusive},
      Command{"blmpop", -5, Access::write, {3, 3}, blmpop},
      Command{"lmove", 5, Access::write, two_keys, lmove, is_exclusive},
      Command{"blmove", 6, Access::write, two_keys, blmove},
      Command{"rpoplpush", 3, Access::write, two_keys, rpoplpush, is_exclusive},
      Command{"brpoplpush", 4, Access::write, two_keys, brpoplpush},
      Command{"lrem", 4, Access::write, one_key, lrem},
      Command{"ltrim", 4, Access::write, one_key, ltrim},
      Command{"llen", 2, Access::read, one_key, llen},
      Command{"lindex", 3, Access::read, one_key, lindex},
      Command{"lrange", 4, Access::read, one_key, lrange},
      Command{"lpos", -3, Access::read, one_key, lpos},
  };
  return commands;
}

}  // namespace rejoin::node::redis
