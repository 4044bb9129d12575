// What the commands on lists, sets and sorted sets share.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "redis/commands/call.h"

namespace rejoin::node::redis {

// Positions [first, last) in a collection.
struct Positions {
  std::size_t first = 0;
  std::size_t last = 0;

  // From inclusive indexes, of which negative ones count from the end.
  static Positions of_indexes(std::int64_t start, std::int64_t stop, std::size_t size);
  std::size_t size() const { return last - first; }
};

// Fails with `error` unless the text is an integer of at least `min`.
std::size_t to_count(std::string_view text, std::int64_t min = 0,
                     const char* error = "ERR value is out of range, must be positive");
// An integer that can be negated.
std::int64_t to_signed_count(std::string_view text);
// Whether the argument is `first`. Fails unless it is that or `second`.
bool is_first_of(const Arguments& arguments, std::size_t index, std::string_view first,
                 std::string_view second);
// The `[LIMIT n]` of SINTERCARD and ZINTERCARD, from `index` on. SIZE_MAX if there is none.
std::size_t limit_option(const Arguments& arguments, std::size_t index);

// `numkeys key... <front | back> [COUNT count]`, as LMPOP and ZMPOP take it at `index`.
struct MultiPop {
  MultiPop(const Arguments& arguments, std::size_t index, std::string_view front,
           std::string_view back);

  std::span<const std::string_view> keys;
  bool from_front = true;
  std::size_t count = 1;
};

// The first of the keys that has elements. A client that was blocked gets the key that woke it.
std::optional<Key> first_with_elements(const Call& call, std::span<const std::string_view> keys,
                                       KeyType type);
void block_on(Call& call, std::span<const std::string_view> keys, KeyType type,
              std::chrono::milliseconds timeout);

// `count` distinct random positions below `size`, or all of them if there are fewer.
std::vector<std::size_t> distinct_positions(Call& call, std::size_t size, std::size_t count);

// How many members sample() visits.
inline std::size_t sample_size(std::size_t size, std::int64_t count) {
  if (size == 0) return 0;
  return count < 0 ? static_cast<std::size_t>(-count)
                   : std::min(size, static_cast<std::size_t>(count));
}

// Visits random members of a KeyOrder or a sorted set. With a negative count, they may repeat.
template <class Ranked, class Visit>
void sample(Call& call, const Ranked& members, std::int64_t count, Visit visit) {
  const std::size_t size = members.size();
  const std::size_t wanted = sample_size(size, count);
  const auto all = members.range(0, wanted > size / 8 ? size : 0);
  const auto visit_at = [&](std::size_t rank) {
    visit(all.empty() ? members.range(rank, rank + 1).front() : all[rank]);
  };
  if (count >= 0) {
    for (const std::size_t rank : distinct_positions(call, size, wanted)) visit_at(rank);
    return;
  }
  for (std::size_t i = 0; i < wanted; ++i) visit_at(call.random_below(size));
}

}  // namespace rejoin::node::redis
