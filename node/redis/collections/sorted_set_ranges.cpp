// Commands on ranges of sorted sets: by rank, by score, or by member.
#include <array>
#include <cmath>
#include <ranges>

#include "redis/collections/commands.h"
#include "redis/collections/sorted_sets.h"
#include "redis/execution/batch.h"
#include "rejoin/crdt/types/large_values.h"

namespace rejoin::node::redis {

namespace {

enum class RangeBy : std::uint8_t { rank, score, lex };

// Redis is more lenient here than with scores: it accepts leading spaces, overflow and no digits.
double to_score_bound(std::string_view text) {
  if (text.empty()) return 0;
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  if (const std::optional<double> score = parse_double(text)) return *score;
  const std::optional<long double> extreme = parse_long_double(text);
  if (!extreme) fail("ERR min or max is not a float");
  if (std::abs(*extreme) < 1) return 0;
  return *extreme < 0 ? -HUGE_VAL : HUGE_VAL;
}

// One end of a range by score, such as "(1.5", or by member, such as "[a" or "+".
class RangeBound {
 public:
  RangeBound(RangeBy by, std::string_view text) : by_(by), is_exclusive_(text.starts_with('(')) {
    if (by == RangeBy::score) {
      score_ = to_score_bound(text.substr(is_exclusive_ ? 1 : 0));
    } else if (is_exclusive_ || text.starts_with('[')) {
      member_ = text.substr(1);
    } else if (text == "-" || text == "+") {
      is_above_all_ = text == "+";
    } else {
      fail("ERR min or max not valid string range item");
    }
  }

  // The rank at which a range with this bound begins or ends.
  std::size_t rank_in(const SortedSetView& set, bool is_end) const {
    const bool is_after_equals = is_end != is_exclusive_;
    if (by_ == RangeBy::score) {
      return is_after_equals ? set.upper_bound(score_) : set.lower_bound(score_);
    }
    if (!member_) return is_above_all_ ? set.size() : 0;
    // Redis defines ranges by member only for sets in which members ascend with their ranks.
    const auto ranks = std::views::iota(std::size_t{0}, set.size());
    const auto end = std::ranges::partition_point(ranks, [&](std::size_t rank) {
      const int order = bytes_of(set.range(rank, rank + 1).front().member).compare(*member_);
      return order < 0 || (order == 0 && is_after_equals);
    });
    return static_cast<std::size_t>(end - ranks.begin());
  }

 private:
  RangeBy by_;
  bool is_exclusive_;
  bool is_above_all_ = false;
  double score_ = 0;
  std::optional<std::string_view> member_;
};

struct RangeOptions {
  std::optional<RangeBy> by = {};  // unset: the options may choose it, and the direction
  bool is_reversed = false;
  bool with_scores = false;
  std::int64_t offset = 0;
  std::int64_t count = -1;  // negative: all
};

struct RankedRange {
  Key key;
  SortedSetView set;
  Positions ranks;
};

// Of `key min max` at `index`.
RankedRange find_range(const Call& call, std::size_t index, RangeBy by, bool is_reversed = false) {
  if (by == RangeBy::rank) {
    const std::int64_t start = call.integer(index + 1);
    const std::int64_t stop = call.integer(index + 2);
    const SortedSetView set = sorted_set_at(call, call[index]);
    const std::size_t size = set.size();
    Positions ranks = Positions::of_indexes(start, stop, size);
    if (is_reversed) ranks = {size - ranks.last, size - ranks.first};
    return {call.key(call[index]), set, ranks};
  }
  const RangeBound min(by, call[index + (is_reversed ? 2 : 1)]);
  const RangeBound max(by, call[index + (is_reversed ? 1 : 2)]);
  const SortedSetView set = sorted_set_at(call, call[index]);
  const std::size_t first = min.rank_in(set, false);
  return {call.key(call[index]), set, {first, std::max(first, max.rank_in(set, true))}};
}

RangeOptions range_options(const Call& call, std::size_t index, RangeOptions options, bool stores) {
  const bool may_choose = !options.by;
  for (; index < call.size(); ++index) {
    if (!stores && call.is(index, "withscores")) {
      options.with_scores = true;
    } else if (call.is(index, "limit") && index + 2 < call.size()) {
      options.offset = call.integer(++index);
      options.count = call.integer(++index);
    } else if (may_choose && !options.is_reversed && call.is(index, "rev")) {
      options.is_reversed = true;
    } else if (!options.by) {
      options.by = is_first_of(call, index, "byscore", "bylex") ? RangeBy::score : RangeBy::lex;
    } else {
      fail_syntax();
    }
  }
  if (options.by.value_or(RangeBy::rank) == RangeBy::rank) {
    if (options.count != -1) {
      fail("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
    }
    options.offset = 0;
  }
  if (options.with_scores && options.by == RangeBy::lex) {
    fail("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  return options;
}

std::vector<ScoredMember> select_range(const Call& call, std::size_t index,
                                       const RangeOptions& options) {
  const auto [key, set, ranks] =
      find_range(call, index, options.by.value_or(RangeBy::rank), options.is_reversed);
  // As unsigned numbers, a negative offset skips everything and a negative count takes everything.
  const std::size_t skipped = std::min(static_cast<std::size_t>(options.offset), ranks.size());
  const std::size_t count =
      std::min(static_cast<std::size_t>(options.count), ranks.size() - skipped);
  const std::size_t first =
      options.is_reversed ? ranks.last - skipped - count : ranks.first + skipped;
  std::vector<ScoredMember> members = set.range(first, first + count);
  if (options.is_reversed) std::ranges::reverse(members);
  return members;
}

void reply_range(Call& call, const RangeOptions& implied) {
  const RangeOptions options = range_options(call, 4, implied, false);
  reply_scored(call, select_range(call, 1, options), options.with_scores);
}

void zrange(Call& call) { reply_range(call, {}); }

template <RangeBy By, bool Reversed>
void zrange_by(Call& call) {
  reply_range(call, {.by = By, .is_reversed = Reversed});
}

void zrangestore(Call& call) {
  store_scored(call, select_range(call, 2, range_options(call, 5, {}, true)));
}

template <RangeBy By>
void zcount_by(Call& call) {
  call.reply().count(find_range(call, 1, By).ranks.size());
}

// The first of these members, as many as one step of a removal should take. Until it is stored, a
// removal needs some thirty times the size of its members.
std::vector<ScoredMember> removable_members(const SortedSetView& set, Positions ranks,
                                            std::uint64_t memory_max) {
  if (memory_max == 0) return set.range(ranks.first, ranks.last);
  constexpr std::size_t members_per_step = 512;
  constexpr std::size_t members_per_read = 8;  // their sizes are not known before
  const std::uint64_t bytes_per_step = memory_max / 512;
  if (is_read_in_pages(set)) ranks.last = std::min(ranks.last, ranks.first + members_per_step);
  std::vector<ScoredMember> members;
  std::size_t bytes = 0;
  for (std::size_t at = ranks.first; at < ranks.last; at += members_per_read) {
    for (ScoredMember& one : set.range(at, std::min(ranks.last, at + members_per_read))) {
      bytes += members.emplace_back(std::move(one)).member.contents().size();
      if (bytes >= bytes_per_step) return members;
    }
  }
  return members;
}

template <RangeBy By>
void zremrange_by(Call& call) {
  auto [key, set, ranks] = find_range(call, 1, By);
  Progress progress = call.take_progress();
  if (By == RangeBy::rank && progress.remaining)  // earlier steps have shifted the ranks
    ranks = {progress.argument, progress.argument + *progress.remaining};
  const std::vector<ScoredMember> members =
      removable_members(set, ranks, call.batch().instance().options.memory_max);
  remove_scored(call, key, members, call.lower_case(0));
  progress.count += members.size();
  progress.argument = ranks.first;
  progress.remaining = ranks.size() - members.size();
  if (!members.empty() && *progress.remaining > 0) return call.continue_from(std::move(progress));
  call.reply().count(progress.count);
}

}  // namespace

std::span<const Command> sorted_set_range_commands() {
  using enum RangeBy;
  static constexpr std::array commands = {
      Command{"zrange", -4, Access::read, one_key, zrange},
      Command{"zrevrange", -4, Access::read, one_key, zrange_by<rank, true>},
      Command{"zrangebyscore", -4, Access::read, one_key, zrange_by<score, false>},
      Command{"zrevrangebyscore", -4, Access::read, one_key, zrange_by<score, true>},
      Command{"zrangebylex", -4, Access::read, one_key, zrange_by<lex, false>},
      Command{"zrevrangebylex", -4, Access::read, one_key, zrange_by<lex, true>},
      Command{"zrangestore", -5, Access::write, two_keys, zrangestore},
      Command{"zcount", 4, Access::read, one_key, zcount_by<score>},
      Command{"zlexcount", 4, Access::read, one_key, zcount_by<lex>},
      Command{"zremrangebyrank", 4, Access::write, one_key, zremrange_by<rank>},
      Command{"zremrangebyscore", 4, Access::write, one_key, zremrange_by<score>},
      Command{"zremrangebylex", 4, Access::write, one_key, zremrange_by<lex>},
  };
  return commands;
}

}  // namespace rejoin::node::redis
