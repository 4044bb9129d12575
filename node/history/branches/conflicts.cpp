#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/fixed_decimal.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/register.h"
#include "rejoin/node/branches.h"

namespace rejoin::node::history {
namespace {

using Rival = Conflict::Rival;
using Rule = Conflict::Rule;
using RivalsByPath = std::map<Path, std::vector<Rival>>;

bool takes_away(const Written& write) {
  return write.kind == Written::Kind::remove || write.kind == Written::Kind::remove_below;
}

bool is_bookkeeping(const Written& write) {
  if (write.kind == Written::Kind::destroyed || is_hidden(write.path.steps())) return true;
  if (write.kind == Written::Kind::remove && write.replaced.empty()) return true;
  if (write.kind == Written::Kind::put && write.path.type() == Type::map) return true;
  return write.path.depth() == 1 && write.path.steps().front().key == Value(undone_register);
}

// Rights are told as their counter's, marks as their text's.
Path cell_of(const Path& path) {
  Path above = path.parent();
  return above.type() == Type::bounded_counter || above.type() == Type::text ? above : path;
}

Rule rule_of(const Path& path) {
  switch (path.type() == Type::element ? path.parent().type() : path.type()) {
    case Type::reg:
      return Rule::later;
    case Type::max_register:
      return Rule::greatest;
    case Type::min_register:
      return Rule::least;
    case Type::multi_register:
      return Rule::all_values;
    case Type::set:
    case Type::sorted_set:
    case Type::enable_flag:
      return Rule::add_wins;
    case Type::remove_wins_set:
    case Type::disable_flag:
      return Rule::remove_wins;
    case Type::counter:
    case Type::bounded_counter:
      return Rule::sum;
    case Type::tree:
      return Rule::tree;
    default:
      return Rule::sequence;
  }
}

bool erases(const Written& write, const Dot& element) {
  return std::ranges::any_of(write.erased, [&](const Written::Range& range) {
    const Sequence offset = range.descending ? range.first.sequence - element.sequence
                                             : element.sequence - range.first.sequence;
    return range.first.replica == element.replica && offset < range.count;
  });
}

// Whether it removes an element of a list in which `path` lies.
bool removes_element(const Rival& rival, const Path& path) {
  const std::vector<Step>& steps = path.steps();
  for (std::size_t i = std::max<std::size_t>(rival.write.path.depth(), 1); i < steps.size(); ++i) {
    if (steps[i - 1].type != Type::list) continue;
    Reader key(steps[i].key.contents());
    const Dot element{key.replica(), key.fixed64()};
    if (takes_away(rival.write) ? rival.by->seen.includes(element) : erases(rival.write, element)) {
      return true;
    }
  }
  return false;
}

// Adds each writer's last removal of each place above, and leaves one write an event, in order.
void add_removals(const RivalsByPath& removals, const Path& path, std::vector<Rival>& rivals) {
  for (Path above = path;; above = above.parent()) {
    if (const auto found = removals.find(above); found != removals.end()) {
      std::map<ReplicaId, const Rival*> last;
      for (const Rival& one : found->second) {
        if (takes_away(one.write) || removes_element(one, path)) {
          last[one.by->event->writer()] = &one;
        }
      }
      for (const auto& [writer, one] : last) rivals.push_back(*one);
    }
    if (above.is_root()) break;
  }
  std::ranges::sort(rivals, [](const Rival& a, const Rival& b) {
    return a.by != b.by ? a.by < b.by : a.write.first > b.write.first;
  });
  rivals.erase(std::ranges::unique(rivals, {}, &Rival::by).begin(), rivals.end());
}

// Of two values that were put.
bool reads_below(Rule rule, const Rival& a, const Rival& b) {
  if (rule == Rule::later) {
    return std::pair(a.by->event->time(), a.write.first) <
           std::pair(b.by->event->time(), b.write.first);
  }
  const auto order = compare_numerically(a.write.values.front(), b.write.values.front());
  return rule == Rule::greatest ? order < 0 : order > 0;  // a removal that wins is `false`
}

// Those that no other one has seen.
std::vector<Rival*> heads_of(std::vector<Rival>& rivals) {
  std::vector<Rival*> heads;
  Clock seen;
  for (auto rival = rivals.rbegin(); rival != rivals.rend(); ++rival) {
    if (!seen.includes(rival->by->event->id())) heads.push_back(&*rival);
    seen.join(rival->by->seen);
  }
  return heads;
}

// Nobody wins where nobody loses.
template <class Loses>
void give_outcomes(const std::vector<Rival*>& heads, Loses loses) {
  using enum Conflict::Outcome;
  const bool any = std::ranges::any_of(heads, loses);
  for (Rival* head : heads) head->outcome = !any ? merged : loses(head) ? lost : won;
}

// Returns false unless several writers have replaced the array.
bool judge_arrays(Conflict& conflict, const std::vector<Rival*>& heads) {
  std::vector<const Rival*> arrays;
  std::ranges::copy_if(heads, std::back_inserter(arrays),
                       [](const Rival* one) { return one->write.replaces_array; });
  if (arrays.size() < 2) return false;
  const Rival* best = std::ranges::max(
      arrays, [](const Rival* a, const Rival* b) { return reads_below(Rule::later, *a, *b); });
  conflict.rule = Rule::later;
  give_outcomes(heads, [&](const Rival* one) {
    return one->write.replaces_array && one != best &&
           (one->array.empty() || one->array != best->array);
  });
  return true;
}

// ---- Types ----

bool assigns_number(const Written& write) {
  if (write.kind != Written::Kind::put || write.path.type() != Type::reg) return false;
  const Value& value = write.values.front();
  return value.is_integer() || value.is_real() || FixedDecimal::parse(value.contents());
}

// As in the kernel, empty values come last. All numbers have one rank, because they merge.
std::pair<bool, Type> rank_at(const Written& write, std::size_t depth) {
  const Type type = write.path.steps()[depth - 1].type;
  if (write.path.depth() > depth || write.kind != Written::Kind::put) return {false, type};
  const Value& value = write.values.front();
  if (type != Type::reg) {
    const bool is_created = value.is_null() && type != Type::enable_flag && !write.replaces_array;
    return {is_created, type};
  }
  return {value.is_null() || value == Value(false) || value == Value(0) || value == Value(""), type};
}

void judge_types(Conflict& conflict) {
  const std::size_t depth = conflict.path.depth();
  const auto rank = [&](const Rival* one) { return rank_at(one->write, depth); };
  const auto is_number = [&](const Rival* one) {
    const Type type = rank(one).second;
    return type == Type::counter || (type == Type::reg && assigns_number(one->write));
  };
  const std::vector<Rival*> heads = heads_of(conflict.rivals);
  for (Rival& rival : conflict.rivals) rival.outcome = Conflict::Outcome::replaced;
  const Rival* best = std::ranges::min(heads, {}, rank);
  conflict.path = conflict.path.parent().child(rank(best).second, conflict.path.steps().back().key);
  give_outcomes(heads, [&](const Rival* one) {
    return rank(one).second != rank(best).second && !(is_number(one) && is_number(best));
  });
}

// The writes that give each name a value, if they do so with several types.
RivalsByPath contested_names(const RivalsByPath& writes, const Path& place) {
  std::map<Path, std::set<Type>> types;
  RivalsByPath names;
  for (const bool collects : {false, true}) {
    for (const auto& [path, rivals] : writes) {
      for (Path at = path; !at.is_root() && at.depth() >= place.depth(); at = at.parent()) {
        if (!is_name(at)) continue;
        std::set<Type>& known = types[as_name(at)];
        known.insert(at.type());
        if (!collects || known.size() < 2) continue;
        std::ranges::copy_if(rivals, std::back_inserter(names[as_name(at)]), [](const Rival& one) {
          using enum Written::Kind;
          return one.write.kind == put || one.write.kind == add || one.write.kind == insert;
        });
      }
    }
  }
  return names;
}

// A number that was assigned to a register competes with those assigned to its counter.
void unite_assigned_numbers(RivalsByPath& writes) {
  for (auto& [path, rivals] : writes) {
    if (path.type() != Type::reg || !is_name(path)) continue;
    const Path counter = path.parent().child(Type::counter, path.steps().back().key);
    const auto assigned = writes.find(counter.child(Type::reg, "set"));
    if (assigned == writes.end()) continue;
    const auto others = std::ranges::stable_partition(
        rivals, [](const Rival& one) { return !assigns_number(one.write); });
    std::ranges::move(others, std::back_inserter(assigned->second));
    rivals.erase(others.begin(), others.end());
  }
}

// ---- One cell ----

void judge(Conflict& conflict) {
  if (conflict.rule == Rule::type) return judge_types(conflict);
  const Rule rule = conflict.rule;
  const std::vector<Rival*> heads = heads_of(conflict.rivals);
  if (judge_arrays(conflict, heads)) return;
  if (rule != Rule::sum && rule != Rule::sequence) {
    for (Rival& rival : conflict.rivals) rival.outcome = Conflict::Outcome::replaced;
  }
  const auto is_within = [&](const Rival* one) { return !removes_element(*one, conflict.path); };
  if (!std::ranges::all_of(heads, is_within)) {
    conflict.rule = Rule::element_removed;
    return give_outcomes(heads, is_within);
  }

  std::vector<const Rival*> standing;
  for (const Rival* head : heads) {
    using enum Written::Kind;
    const Written::Kind kind = head->write.kind;
    if (kind == put || kind == add || kind == insert) standing.push_back(head);
  }
  const Rival* best = nullptr;
  if (rule == Rule::later || rule == Rule::greatest || rule == Rule::least ||
      rule == Rule::remove_wins) {
    for (const Rival* one : standing) {
      if (one->write.values.empty()) continue;
      if (best == nullptr || reads_below(rule, *best, *one)) best = one;
    }
  }
  const auto is_overruled = [&](const Rival* one) {
    return best != nullptr && one->write.values != best->write.values;
  };
  const bool is_off =
      rule == Rule::remove_wins && best != nullptr && best->write.values.front() == Value(false);
  const auto removes_in_vain = [&](const Rival* one) {
    return takes_away(one->write) && conflict.path.starts_with(one->write.path) &&
           !standing.empty() && !is_off && rule != Rule::tree;
  };
  if (rule != Rule::add_wins && std::ranges::any_of(heads, removes_in_vain) &&
      std::ranges::none_of(standing, is_overruled)) {
    conflict.rule = Rule::write_survives;
  }
  give_outcomes(heads, [&](const Rival* one) {
    return takes_away(one->write) ? removes_in_vain(one) : is_overruled(one);
  });
}

}  // namespace

std::string_view name_of(Conflict::Rule rule) {
  constexpr std::string_view names[] = {
      "later",          "greatest",        "least", "all_values", "add_wins", "remove_wins",
      "write_survives", "element_removed", "sum",   "sequence",   "tree",     "type"};
  return names[static_cast<std::size_t>(rule)];
}

std::string_view name_of(Conflict::Outcome outcome) {
  constexpr std::string_view names[] = {"won", "lost", "merged", "replaced"};
  return names[static_cast<std::size_t>(outcome)];
}

std::vector<Conflict> conflicts_in(const SeenEvents& fork, const Path& place) {
  RivalsByPath writes;
  RivalsByPath removals;
  const std::vector<Path> places = with_every_type(place);
  for (const SeenEvent* one : fork) {
    std::map<Path, std::vector<Value>> inserted;
    for (const Written& write : as_values(writes_near(*one->event, places))) {
      if (is_bookkeeping(write)) continue;
      const bool removes_below = write.kind == Written::Kind::remove_below;
      if (removes_below || write.kind == Written::Kind::erase) {
        removals[write.path].push_back({one, write});
      }
      if (removes_below || write.path.depth() < place.depth()) continue;
      Rival& rival = writes[cell_of(write.path)].emplace_back(Rival{one, write});
      if (write.kind == Written::Kind::insert) inserted[write.path] = write.values;
      // A null may stand for a nested array.
      if (write.replaces_array && std::ranges::count(inserted[write.path], Value()) == 0) {
        rival.array = inserted[write.path];
      }
    }
  }
  std::vector<Conflict> conflicts;
  const auto add_conflicts = [&](const Path& path, Rule rule, std::vector<Rival>& rivals) {
    SeenEvents events;
    for (const Rival& rival : rivals) events.push_back(rival.by);
    for (const Fork& part : forks_in(events)) {
      Conflict conflict{path, rule, {}};
      for (std::size_t i = part.begin; i < part.end; ++i) {
        conflict.rivals.push_back(std::move(rivals[i]));
      }
      judge(conflict);
      const bool has_loser =
          std::ranges::count(conflict.rivals, Conflict::Outcome::lost, &Rival::outcome) > 0;
      // Assignments to a counter also reset it, but they are a conflict of their own.
      const bool only_resets = std::ranges::all_of(conflict.rivals, [](const Rival& one) {
        return one.write.kind == Written::Kind::reset;
      });
      if (rule == Rule::type ? has_loser : !only_resets) conflicts.push_back(std::move(conflict));
    }
  };
  for (auto& [name, rivals] : contested_names(writes, place)) {
    add_removals({}, name, rivals);
    add_conflicts(name, Rule::type, rivals);
  }
  unite_assigned_numbers(writes);
  for (auto& [path, rivals] : writes) {
    add_removals(removals, path, rivals);
    add_conflicts(path, rule_of(path), rivals);
  }
  std::ranges::stable_sort(conflicts, {}, &Conflict::path);
  return conflicts;
}

}  // namespace rejoin::node::history
