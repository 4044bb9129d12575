#include <algorithm>
#include <map>
#include <utility>

#include "rejoin/crdt/codec.h"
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

void judge(Conflict& conflict) {
  const Rule rule = conflict.rule;
  const std::vector<Rival*> heads = heads_of(conflict.rivals);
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
      "write_survives", "element_removed", "sum",   "sequence",   "tree"};
  return names[static_cast<std::size_t>(rule)];
}

std::string_view name_of(Conflict::Outcome outcome) {
  constexpr std::string_view names[] = {"won", "lost", "merged", "replaced"};
  return names[static_cast<std::size_t>(outcome)];
}

std::vector<Conflict> conflicts_in(const SeenEvents& fork, const Path& place) {
  RivalsByPath writes;
  RivalsByPath removals;
  for (const SeenEvent* one : fork) {
    for (const Written& write : writes_near(*one->event, place)) {
      if (is_bookkeeping(write)) continue;
      const bool removes_below = write.kind == Written::Kind::remove_below;
      if (removes_below || write.kind == Written::Kind::erase) {
        removals[write.path].push_back({one, write});
      }
      if (!removes_below && write.path.starts_with(place)) {
        writes[cell_of(write.path)].push_back({one, write});
      }
    }
  }
  std::vector<Conflict> conflicts;
  for (auto& [path, rivals] : writes) {
    add_removals(removals, path, rivals);
    SeenEvents events;
    for (const Rival& rival : rivals) events.push_back(rival.by);
    for (const Fork& part : forks_in(events)) {
      Conflict conflict{path, rule_of(path), {}};
      for (std::size_t i = part.begin; i < part.end; ++i) {
        conflict.rivals.push_back(std::move(rivals[i]));
      }
      judge(conflict);
      conflicts.push_back(std::move(conflict));
    }
  }
  return conflicts;
}

}  // namespace rejoin::node::history
