// Unions, intersections and differences of sorted sets.
#include <array>
#include <cmath>
#include <map>

#include "redis/collections/commands.h"
#include "redis/collections/sorted_sets.h"

namespace rejoin::node::redis {

namespace {

double zero_if_nan(double number) { return std::isnan(number) ? 0 : number; }

// A sorted set, or a set whose members count as having the score 1.
class ScoredInput {
 public:
  ScoredInput(const Call& call, std::string_view name) {
    const Key key = call.key(name);
    if (key.type() == KeyType::set) {
      plain_ = call.read().set(key.name());
    } else {
      sorted_ = sorted_set_at(call, name);
    }
    size_ = plain_.size() + sorted_.size();
  }

  std::size_t size() const { return size_; }
  std::optional<double> score(const Value& member) const {
    return plain_.contains(member) ? 1 : sorted_.score(member);
  }
  std::vector<ScoredMember> members() const {
    std::vector<ScoredMember> all = sorted_.range(0, SIZE_MAX);
    for (Value& member : plain_.elements()) all.push_back({std::move(member), 1});
    return all;
  }

  double weight = 1;

 private:
  SetView plain_;
  SortedSetView sorted_;
  std::size_t size_ = 0;
};

// Of `numkeys key...` at `index`.
std::vector<ScoredInput> scored_inputs(const Call& call, std::size_t index) {
  const std::int64_t count = call.integer(index);
  if (count < 1)
    fail("ERR at least 1 input key is needed for '" + call.lower_case(0) + "' command");
  if (static_cast<std::size_t>(count) > call.size() - index - 1) fail_syntax();
  std::vector<ScoredInput> inputs;
  for (const std::string_view key : call.from(index + 1).first(static_cast<std::size_t>(count))) {
    inputs.emplace_back(call, key);
  }
  return inputs;
}

struct Combination {
  enum class Aggregate : std::uint8_t { sum, min, max };

  std::vector<ScoredInput> inputs;
  Aggregate aggregate = Aggregate::sum;
  bool with_scores = false;

  double combine(double so_far, double score) const {
    if (aggregate == Aggregate::sum) return zero_if_nan(so_far + score);
    return aggregate == Aggregate::min ? std::min(so_far, score) : std::max(so_far, score);
  }
  // Redis adds scores in this order, which decides how the sums are rounded.
  void put_smallest_first() { std::ranges::stable_sort(inputs, {}, &ScoredInput::size); }
};

Combination parse_combination(const Call& call, bool stores, bool takes_weights) {
  const std::size_t count_at = stores ? 2 : 1;
  Combination parsed{scored_inputs(call, count_at)};
  for (std::size_t i = count_at + 1 + parsed.inputs.size(); i < call.size(); ++i) {
    if (takes_weights && call.is(i, "weights") && i + parsed.inputs.size() < call.size()) {
      for (ScoredInput& input : parsed.inputs) {
        input.weight = to_double(call[++i], "ERR weight value is not a float");
      }
    } else if (takes_weights && call.is(i, "aggregate") && i + 1 < call.size()) {
      using enum Combination::Aggregate;
      ++i;
      parsed.aggregate = call.is(i, "sum") ? sum : is_first_of(call, i, "min", "max") ? min : max;
    } else if (!stores && call.is(i, "withscores")) {
      parsed.with_scores = true;
    } else {
      fail_syntax();
    }
  }
  return parsed;
}

std::vector<ScoredMember> unite_scored(Combination& combination) {
  combination.put_smallest_first();
  std::map<Value, double> scores;
  for (const ScoredInput& input : combination.inputs) {
    for (const auto& [member, score] : input.members()) {
      const double weighted = zero_if_nan(input.weight * score);
      const auto [entry, is_new] = scores.try_emplace(member, weighted);
      if (!is_new) entry->second = combination.combine(entry->second, weighted);
    }
  }
  std::vector<ScoredMember> members;
  members.reserve(scores.size());
  for (const auto& [member, score] : scores) members.push_back({member, score});
  return members;
}

std::vector<ScoredMember> intersect_scored(Combination& combination) {
  combination.put_smallest_first();
  const ScoredInput& smallest = combination.inputs.front();
  std::vector<ScoredMember> members;
  for (ScoredMember& one : smallest.members()) {
    one.score = zero_if_nan(smallest.weight * one.score);
    bool is_in_all = true;
    for (std::size_t i = 1; is_in_all && i < combination.inputs.size(); ++i) {
      const ScoredInput& input = combination.inputs[i];
      const std::optional<double> score = input.score(one.member);
      is_in_all = score.has_value();
      if (score) one.score = combination.combine(one.score, input.weight * *score);
    }
    if (is_in_all) members.push_back(std::move(one));
  }
  return members;
}

std::vector<ScoredMember> subtract_scored(Combination& combination) {
  std::vector<ScoredMember> members = combination.inputs.front().members();
  for (const ScoredInput& input : std::span(combination.inputs).subspan(1)) {
    std::erase_if(members,
                  [&](const ScoredMember& one) { return input.score(one.member).has_value(); });
  }
  return members;
}

template <std::vector<ScoredMember> (*Combine)(Combination&), bool Stores, bool TakesWeights = true>
void combine_scored(Call& call) {
  Combination combination = parse_combination(call, Stores, TakesWeights);
  std::vector<ScoredMember> members = Combine(combination);
  if (Stores) return store_scored(call, members);
  std::ranges::sort(members, {}, [](const ScoredMember& one) {
    return std::pair(one.score, one.member.contents());
  });
  reply_scored(call, members, combination.with_scores);
}

void zintercard(Call& call) {
  Combination combination{scored_inputs(call, 1)};
  const std::size_t limit = limit_option(call, 2 + combination.inputs.size());
  call.reply().count(std::min(limit, intersect_scored(combination).size()));
}

}  // namespace

std::span<const Command> sorted_set_algebra_commands() {
  static constexpr std::array commands = {
      Command{"zunion", -3, Access::read, {2, 2}, combine_scored<unite_scored, false>},
      Command{"zinter", -3, Access::read, {2, 2}, combine_scored<intersect_scored, false>},
      Command{"zdiff", -3, Access::read, {2, 2}, combine_scored<subtract_scored, false, false>},
      Command{"zunionstore", -4, Access::write, one_key, combine_scored<unite_scored, true>},
      Command{"zinterstore", -4, Access::write, one_key, combine_scored<intersect_scored, true>},
      Command{"zdiffstore", -4, Access::write, one_key,
              combine_scored<subtract_scored, true, false>},
      Command{"zintercard", -3, Access::read, {2, 2}, zintercard},
  };
  return commands;
}

}  // namespace rejoin::node::redis
