// The oracle's model of a sorted set.
#include <algorithm>
#include <tuple>

#include "check/oracle.h"

namespace rejoin::simulation {

namespace {

std::string text_of_members(const std::vector<ScoredMember>& members) {
  std::string text = "[";
  for (const auto& [member, score] : members) {
    if (text.size() > 1) text += ", ";
    text += member.to_string() + ": " + Value(score).to_string();
  }
  return text + ']';
}

}  // namespace

// A write counts until an assignment or a removal of its member has seen it. A member exists while
// one of its writes counts. Its score is the latest assignment plus the increments.
std::string Oracle::compare_sorted_set(const SortedSetView& shown, const Refs& ops) const {
  struct Member {
    Refs overwrites, assignments;
    std::optional<std::int64_t> increments;
  };
  std::map<Value, Member> members;
  Refs removals;
  for (const OpRef& ref : ops) {
    const Op& what = op(ref);
    if (what.kind == Op::Kind::remove_leaf || what.kind == Op::Kind::remove_container) {
      push_latest(removals, ref);
      continue;
    }
    Member& member = members[what.value];
    if (seen_by_any(ref, removals) || seen_by_any(ref, member.overwrites)) continue;
    if (what.kind == Op::Kind::score_add) {
      member.increments = member.increments.value_or(0) + what.amount;
      continue;
    }
    member.overwrites.push_back(ref);
    if (what.kind == Op::Kind::score_set) member.assignments.push_back(ref);
  }

  std::vector<ScoredMember> expected;
  for (const auto& [name, member] : members) {
    const OpRef* assignment = latest(member.assignments);
    if (assignment == nullptr && !member.increments) continue;
    const std::int64_t quarters =
        (assignment == nullptr ? 0 : op(*assignment).amount) + member.increments.value_or(0);
    expected.push_back({name, score_quarter * static_cast<double>(quarters)});
  }
  std::ranges::sort(expected, [](const ScoredMember& a, const ScoredMember& b) {
    return std::tie(a.score, a.member) < std::tie(b.score, b.member);
  });
  const std::vector<ScoredMember> actual = shown.range(0, SIZE_MAX);
  if (actual == expected) return {};
  return "shows " + text_of_members(actual) + " instead of " + text_of_members(expected);
}

}  // namespace rejoin::simulation
