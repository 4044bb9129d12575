#include "redis/collections/collection.h"

#include <limits>
#include <unordered_map>

namespace rejoin::node::redis {

Positions Positions::of_indexes(std::int64_t start, std::int64_t stop, std::size_t size) {
  const auto length = static_cast<std::int64_t>(size);
  start = std::max<std::int64_t>(start < 0 ? start + length : start, 0);
  stop = std::min(stop < 0 ? stop + length : stop, length - 1);
  if (start > stop) return {};
  return {static_cast<std::size_t>(start), static_cast<std::size_t>(stop) + 1};
}

std::size_t to_count(std::string_view text, std::int64_t min, const char* error) {
  const std::int64_t count = to_integer(text, error);
  if (count < min) fail(error);
  return static_cast<std::size_t>(count);
}

std::int64_t to_signed_count(std::string_view text) {
  const std::int64_t count = to_integer(text);
  if (count == std::numeric_limits<std::int64_t>::min()) {
    fail(
        "ERR value is out of range, value must between -9223372036854775807 and "
        "9223372036854775807");
  }
  return count;
}

bool is_first_of(const Arguments& arguments, std::size_t index, std::string_view first,
                 std::string_view second) {
  if (index >= arguments.size()) fail_syntax();
  if (arguments.is(index, first)) return true;
  if (!arguments.is(index, second)) fail_syntax();
  return false;
}

std::size_t limit_option(const Arguments& arguments, std::size_t index) {
  std::size_t limit = 0;
  for (; index < arguments.size(); index += 2) {
    if (!arguments.is(index, "limit")) fail_syntax();
    limit = to_count(arguments[index + 1], 0, "ERR LIMIT can't be negative");
  }
  return limit == 0 ? SIZE_MAX : limit;
}

MultiPop::MultiPop(const Arguments& arguments, std::size_t index, std::string_view front,
                   std::string_view back) {
  const std::size_t key_count =
      to_count(arguments[index], 1, "ERR numkeys should be greater than 0");
  const std::size_t side = index + 1 + key_count;
  from_front = is_first_of(arguments, side, front, back);
  keys = arguments.from(index + 1).first(key_count);
  if (side + 1 == arguments.size()) return;
  if (!arguments.is(side + 1, "count")) fail_syntax();
  count = to_count(arguments[side + 2], 1, "ERR count should be greater than 0");
  if (side + 3 < arguments.size()) fail_syntax();
}

std::optional<Key> first_with_elements(const Call& call, std::span<const std::string_view> keys,
                                       KeyType type) {
  const std::optional<std::string_view> ready = call.ready_key();
  for (const std::string_view name : keys) {
    if (ready && name != *ready) continue;
    Key key = ready ? call.key(name) : call.key(name, type);
    if (key.type() != type) continue;
    // Other interfaces can create empty collections.
    const std::size_t size = type == KeyType::list ? call.read().list(key.name()).size()
                                                   : call.read().sorted_set(key.name()).size();
    if (size == 0) continue;
    if (call.blocks_for_owner()) return std::nullopt;
    call.require_ownership();
    return key;
  }
  if (!call.may_block()) call.require_ownership();
  return std::nullopt;
}

void block_on(Call& call, std::span<const std::string_view> keys, KeyType type,
              std::chrono::milliseconds timeout) {
  call.block({.keys = {keys.begin(), keys.end()}, .type = type, .timeout = timeout});
}

// A Fisher-Yates shuffle that stores only the positions that it has displaced.
std::vector<std::size_t> distinct_positions(Call& call, std::size_t size, std::size_t count) {
  std::unordered_map<std::size_t, std::size_t> displaced;
  const auto at = [&](std::size_t index) {
    const auto found = displaced.find(index);
    return found == displaced.end() ? index : found->second;
  };
  std::vector<std::size_t> positions(std::min(size, count));
  for (std::size_t i = 0; i < positions.size(); ++i) {
    const std::size_t chosen = count >= size ? i : i + call.random_below(size - i);
    positions[i] = at(chosen);
    if (chosen != i) displaced[chosen] = at(i);
  }
  return positions;
}

}  // namespace rejoin::node::redis
