// The names whose types change: which type wins, what numbers add up to, and which array stays.
#include <algorithm>
#include <iterator>
#include <set>

#include "check/elements.h"
#include "check/oracle.h"
#include "rejoin/crdt/types/float_counter.h"

namespace rejoin::simulation {
namespace {

// Whether an operation replaces an earlier one that it has seen.
bool replaces(const Op& later, const Op& earlier) {
  if (later.kind != Op::Kind::edit) return true;
  if (later.type == Type::counter)
    return earlier.type != Type::counter && earlier.type != Type::reg;
  if (later.type != earlier.type) return true;
  return later.type == Type::list &&
         std::ranges::count(later.seen_elements, earlier.elements.front()) == 0;
}

bool is_number(const Value& value) { return value.is_integer() || value.is_real(); }

std::string type_text(std::optional<Type> type) {
  return type ? "a " + std::string(to_string(*type)) : "nothing";
}

}  // namespace

std::string Oracle::compare_mixed(const MapView& map, const std::string& name,
                                  const Refs& ops) const {
  std::map<Type, Refs> live;
  Refs assignments;  // and removals; they replace all that they have seen
  Refs edits;
  for (const OpRef& ref : ops) {
    if (seen_by_any(ref, assignments)) continue;
    const bool is_edit = op(ref).kind == Op::Kind::edit;
    const auto is_replaced_by = [&](const OpRef& later) {
      return saw(later, ref) && replaces(op(later), op(ref));
    };
    if ((is_edit || op(ref).kind == Op::Kind::assign) &&
        std::ranges::none_of(edits, is_replaced_by)) {
      live[op(ref).type].push_back(ref);
    }
    (is_edit ? edits : assignments).push_back(ref);
  }
  if (live.contains(Type::reg) && live.contains(Type::counter) &&
      is_number(op(*latest(live[Type::reg])).value)) {
    std::ranges::copy(live[Type::reg], std::back_inserter(live[Type::counter]));
    live.erase(Type::reg);
  }
  const auto winner = live.empty() ? std::nullopt : std::optional(live.begin()->first);
  if (map.type_of(name) != winner) {
    return "shows " + type_text(map.type_of(name)) + " instead of " + type_text(winner);
  }
  if (!winner) return {};
  const Refs& writes = live.begin()->second;
  if (winner == Type::counter)
    return compare_number(FloatCounterView(map.map(name)).value(), writes);
  if (winner == Type::reg) {
    const Value& expected = op(*latest(writes)).value;
    return map.reg(name).get() == expected ? "" : "does not show " + expected.to_string();
  }
  std::multiset<std::int64_t> shown;
  const auto elements = winner == Type::list ? map.list(name).values() : map.log(name).values();
  for (const std::int64_t element : elements_of(elements)) shown.insert(element);
  for (const Child& field : map.map(name).children()) shown.insert(std::stoll(field.name));
  return compare_members(shown, writes, ops);
}

std::string Oracle::compare_number(double shown, const Refs& writes) const {
  Refs assignments;
  double expected = 0;
  for (const OpRef& ref : writes) {
    expected += score_quarter * static_cast<double>(op(ref).amount);
    if (is_number(op(ref).value)) assignments.push_back(ref);
  }
  if (const OpRef* last = latest(assignments)) expected += op(*last).value.as_real();
  if (shown == expected) return {};
  return "shows " + std::to_string(shown) + " instead of " + std::to_string(expected);
}

// Of concurrent arrays exactly one stays, and none that another certainly wins over.
std::string Oracle::compare_members(const std::multiset<std::int64_t>& shown, const Refs& writes,
                                    const Refs& ops) const {
  const auto is_array = [&](const OpRef& ref) {
    return op(ref).kind == Op::Kind::assign && op(ref).type == Type::list;
  };
  std::multiset<std::int64_t> expected;
  for (const OpRef& ref : writes) {
    if (!is_array(ref)) expected.insert(op(ref).elements.begin(), op(ref).elements.end());
  }
  Refs all_arrays;
  std::ranges::copy_if(ops, std::back_inserter(all_arrays), is_array);
  std::vector<Counted> arrays = counted(all_arrays);
  std::erase_if(arrays,
                [&](const Counted& one) { return std::ranges::count(writes, one.ref) == 0; });
  const auto kept = std::ranges::find_if(
      arrays, [&](const Counted& one) { return shown.contains(op(one.ref).elements.front()); });
  if (kept != arrays.end()) {
    if (std::ranges::any_of(arrays,
                            [&](const Counted& other) { return counts_over(other, *kept); })) {
      return "shows an array that a later one has superseded";
    }
    expected.insert(op(kept->ref).elements.begin(), op(kept->ref).elements.end());
  } else if (!arrays.empty()) {
    return "shows none of the assigned arrays";
  }
  if (shown == expected) return {};
  return "shows " + std::to_string(shown.size()) + " members that are not the expected " +
         std::to_string(expected.size());
}

}  // namespace rejoin::simulation
