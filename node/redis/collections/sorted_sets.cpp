// Commands on single members of sorted sets, and pops.
#include "redis/collections/sorted_sets.h"

#include <array>
#include <cmath>

#include "redis/collections/commands.h"
#include "redis/commands/scan.h"

namespace rejoin::node::redis {

namespace {

void reply_member_and_score(Call& call, const ScoredMember& one) {
  call.reply_value(one.member);
  call.reply().real(one.score);
}

void begin_scored(Call& call, std::size_t count, bool with_scores) {
  call.reply().expect(count);
  call.reply().array(with_scores && !call.reply().is_resp3() ? 2 * count : count);
}

void reply_one_scored(Call& call, const ScoredMember& one, bool with_score) {
  if (!with_score) return call.reply_value(one.member);
  if (call.reply().is_resp3()) call.reply().array(2);
  reply_member_and_score(call, one);
}

void reply_score(Call& call, std::optional<double> score) {
  score ? call.reply().real(*score) : call.reply().null();
}

// ---- Adding and removing ----

// Redis stores -0 as 0, except in large sets.
void assign_score(SortedSetRef set, const Value& member, double score) {
  check(set.set(member, score == 0 ? 0 : score));
}

struct ZaddOptions {
  bool nx = false, xx = false, gt = false, lt = false, ch = false, incr = false;
  std::size_t pairs_at = 2;

  bool allow(std::optional<double> before, double after) const {
    if (!before) return !xx;
    return !nx && !(gt && after <= *before) && !(lt && after >= *before);
  }
};

ZaddOptions zadd_options(const Call& call) {
  ZaddOptions options;
  const std::array<std::pair<std::string_view, bool*>, 6> flags = {{{"nx", &options.nx},
                                                                    {"xx", &options.xx},
                                                                    {"gt", &options.gt},
                                                                    {"lt", &options.lt},
                                                                    {"ch", &options.ch},
                                                                    {"incr", &options.incr}}};
  for (; options.pairs_at < call.size(); ++options.pairs_at) {
    const auto* flag = std::ranges::find_if(
        flags, [&](const auto& one) { return call.is(options.pairs_at, one.first); });
    if (flag == flags.end()) break;
    *flag->second = true;
  }
  const std::size_t words = call.size() - options.pairs_at;
  if (words == 0 || words % 2 != 0) fail_syntax();
  if (options.nx && options.xx) fail("ERR XX and NX options at the same time are not compatible");
  if ((options.nx && (options.gt || options.lt)) || (options.gt && options.lt)) {
    fail("ERR GT, LT, and/or NX options at the same time are not compatible");
  }
  if (options.incr && words > 2) fail("ERR INCR option supports a single increment-element pair");
  return options;
}

void increment_score(Call& call, const ZaddOptions& options) {
  const double amount = to_double(call[options.pairs_at]);
  const Value member = to_value(call[options.pairs_at + 1]);
  const Key key = call.key(call[1], KeyType::zset);
  const std::optional<double> before = call.read().sorted_set(key.name()).score(member);
  const double after = before.value_or(0) + amount;
  if (!options.allow(before, after)) return call.reply().null();
  if (std::isnan(after)) fail("ERR resulting score is not a number (NaN)");
  const Result<double> score = call.write().sorted_set(key.name()).increment(member, amount);
  if (!score) throw WriteError(score.error());
  if (before != after) call.changed(key, EventClass::zset, "zincr");
  call.reply().real(*score);
}

void zincrby(Call& call) { increment_score(call, {}); }

// An unchanged score is written again, so that the member survives a concurrent removal.
void zadd(Call& call) {
  const ZaddOptions options = zadd_options(call);
  if (options.nx || options.xx || options.gt || options.lt) call.require_ownership();
  if (options.incr) {
    call.prefer_ownership();
    return increment_score(call, options);
  }
  std::vector<ScoredMember> members;
  for (std::size_t i = options.pairs_at; i < call.size(); i += 2) {
    const double score = to_double(call[i]);
    members.push_back({to_value(call[i + 1]), score});
  }
  const Key key = call.key(call[1], KeyType::zset);
  SortedSetRef set = call.write().sorted_set(key.name());
  std::size_t added = 0;
  std::size_t changed = 0;
  for (const auto& [member, score] : members) {
    const std::optional<double> before = set.score(member);
    if (!options.allow(before, score)) continue;
    assign_score(set, member, score);
    if (!before) ++added;
    if (before != score) ++changed;
  }
  if (changed > 0) call.changed(key, EventClass::zset, "zadd");
  call.reply().count(options.ch ? changed : added);
}

void sorted_set_changed(Call& call, const Key& key, std::string_view event) {
  call.changed(key, EventClass::zset, event);
  if (!call.read().sorted_set(key.name()).exists()) call.remove(key);
}

void zrem(Call& call) {
  const Key key = call.key(call[1], KeyType::zset);
  SortedSetRef set = call.write().sorted_set(key.name());
  std::size_t removed = 0;
  for (const std::string_view bytes : call.from(2)) {
    const Value member = to_value(bytes);
    if (set.score(member)) ++removed;
    check(set.remove(member));
  }
  if (removed > 0) sorted_set_changed(call, key, "zrem");
  call.reply().count(removed);
}

// ---- Popping ----

std::vector<ScoredMember> take_scored(Call& call, const Key& key, bool lowest, std::size_t count) {
  const SortedSetView set = call.read().sorted_set(key.name());
  const std::size_t size = set.size();
  count = std::min(count, size);
  std::vector<ScoredMember> members = lowest ? set.range(0, count) : set.range(size - count, size);
  if (!lowest) std::ranges::reverse(members);
  remove_scored(call, key, members, lowest ? "zpopmin" : "zpopmax");
  return members;
}

template <bool Lowest>
void zpop(Call& call) {
  if (call.size() > 3) fail_syntax();
  const bool has_count = call.size() == 3;
  const std::size_t count = has_count ? to_count(call[2]) : 1;
  const std::vector<ScoredMember> members =
      take_scored(call, call.key(call[1], KeyType::zset), Lowest, count);
  if (has_count || members.empty()) return reply_scored(call, members, true);
  call.reply().array(2);
  reply_member_and_score(call, members.front());
}

template <bool Lowest>
void bzpop(Call& call) {
  const std::chrono::milliseconds timeout = call.timeout_argument(call.size() - 1);
  const auto keys = call.from(1).first(call.size() - 2);
  const std::optional<Key> key = first_with_elements(call, keys, KeyType::zset);
  if (!key) return block_on(call, keys, KeyType::zset, timeout);
  call.reply().array(3);
  call.reply().bulk(key->bytes());
  reply_member_and_score(call, take_scored(call, *key, Lowest, 1).front());
}

bool pop_from_first_sorted_set(Call& call, const MultiPop& pop) {
  const std::optional<Key> key = first_with_elements(call, pop.keys, KeyType::zset);
  if (!key) return false;
  const std::vector<ScoredMember> members = take_scored(call, *key, pop.from_front, pop.count);
  call.reply().array(2);
  call.reply().bulk(key->bytes());
  call.reply().array(members.size());
  for (const ScoredMember& one : members) {
    call.reply().array(2);
    reply_member_and_score(call, one);
  }
  return true;
}

void zmpop(Call& call) {
  if (!pop_from_first_sorted_set(call, MultiPop(call, 1, "min", "max"))) call.reply().null_array();
}

void bzmpop(Call& call) {
  const MultiPop pop(call, 2, "min", "max");
  const std::chrono::milliseconds timeout = call.timeout_argument(1);
  if (!pop_from_first_sorted_set(call, pop)) block_on(call, pop.keys, KeyType::zset, timeout);
}

// ---- Reading ----

void zcard(Call& call) { call.reply().count(sorted_set_at(call, call[1]).size()); }

void zscore(Call& call) {
  reply_score(call, sorted_set_at(call, call[1]).score(to_value(call[2])));
}

void zmscore(Call& call) {
  const SortedSetView set = sorted_set_at(call, call[1]);
  call.reply().array(call.size() - 2);
  for (const std::string_view member : call.from(2)) reply_score(call, set.score(to_value(member)));
}

template <bool Reversed>
void zrank(Call& call) {
  const SortedSetView set = sorted_set_at(call, call[1]);
  const std::optional<std::size_t> rank = set.rank(to_value(call[2]));
  if (!rank) return call.reply().null();
  call.reply().count(Reversed ? set.size() - 1 - *rank : *rank);
}

void zrandmember(Call& call) {
  const bool has_count = call.size() > 2;
  const std::int64_t count = has_count ? to_signed_count(call[2]) : 1;
  const bool with_scores = call.size() == 4 && call.is(3, "withscores");
  if (call.size() > 3 && !with_scores) fail_syntax();
  if (with_scores && std::abs(count) > INT64_MAX / 2) fail("ERR value is out of range");
  const SortedSetView set = sorted_set_at(call, call[1]);
  if (!has_count && set.size() == 0) return call.reply().null();
  if (has_count) begin_scored(call, sample_size(set.size(), count), with_scores);
  sample(call, set, count,
         [&](const ScoredMember& one) { reply_one_scored(call, one, with_scores); });
}

void zscan(Call& call) {
  const ScanArguments scan = member_scan_arguments(call, KeyType::zset);
  const SortedSetView set = sorted_set_at(call, call[1]);
  const MemberPage page(scan, set.size());
  std::vector<std::string> items;
  for (const auto& [member, score] : set.range(0, SIZE_MAX)) {
    if (std::string bytes = bytes_of(member); page.includes(bytes)) {
      items.push_back(std::move(bytes));
      items.push_back(format_double(score));
    }
  }
  page.reply(call.reply(), items);
}

}  // namespace

void reply_scored(Call& call, std::span<const ScoredMember> members, bool with_scores) {
  begin_scored(call, members.size(), with_scores);
  for (const ScoredMember& one : members) reply_one_scored(call, one, with_scores);
}

void remove_scored(Call& call, const Key& key, std::span<const ScoredMember> members,
                   std::string_view event) {
  if (members.empty()) return;
  SortedSetRef set = call.write().sorted_set(key.name());
  for (const ScoredMember& one : members) check(set.remove(one.member));
  sorted_set_changed(call, key, event);
}

void store_scored(Call& call, std::span<const ScoredMember> members) {
  const Key destination = call.key(call[1]);
  call.reply().count(members.size());
  if (members.empty()) {
    if (destination.exists()) call.remove(destination);
    return;
  }
  call.clear(destination);
  SortedSetRef set = call.write().sorted_set(destination.name());
  for (const auto& [member, score] : members) assign_score(set, member, score);
  call.changed(destination, EventClass::zset, call.lower_case(0));
}

std::span<const Command> sorted_set_commands() {
  static constexpr std::array commands = {
      Command{"zadd", -4, Access::write, one_key, zadd},
      Command{"zincrby", 4, Access::write, one_key, zincrby, is_increment},
      Command{"zrem", -3, Access::write, one_key, zrem},
      Command{"zpopmin", -2, Access::write, one_key, zpop<true>, is_exclusive},
      Command{"zpopmax", -2, Access::write, one_key, zpop<false>, is_exclusive},
      Command{"bzpopmin", -3, Access::write, {1, -2}, bzpop<true>},
      Command{"bzpopmax", -3, Access::write, {1, -2}, bzpop<false>},
      Command{"zmpop", -4, Access::write, {2, 2}, zmpop, is_exclusive},
      Command{"bzmpop", -5, Access::write, {3, 3}, bzmpop},
      Command{"zcard", 2, Access::read, one_key, zcard},
      Command{"zscore", 3, Access::read, one_key, zscore},
      Command{"zmscore", -3, Access::read, one_key, zmscore},
      Command{"zrank", 3, Access::read, one_key, zrank<false>},
      Command{"zrevrank", 3, Access::read, one_key, zrank<true>},
      Command{"zrandmember", -2, Access::read, one_key, zrandmember},
      Command{"zscan", -3, Access::read, one_key, zscan},
  };
  return commands;
}

}  // namespace rejoin::node::redis
