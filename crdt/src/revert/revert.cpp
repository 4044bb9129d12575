#include "rejoin/crdt/revert.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "cells/counter_sum.h"
#include "cells/element_key.h"
#include "cells/tree_place.h"
#include "names/name.h"
#include "nodes/scores.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/tree.h"
#include "revert/changes.h"
#include "types/expiry/removal_marks.h"
#include "types/expiry/timetable.h"

namespace rejoin {
namespace {

using reverting::Bounded;
using reverting::Change;
using reverting::Changes;
using reverting::Counted;
using reverting::Given;
using reverting::Item;
using reverting::Look;
using reverting::Names;
using reverting::Renewed;
using reverting::Turn;

bool is_before(const Given& a, const Given& b) {
  if (a.time != b.time) return a.time < b.time;
  return a.dot < b.dot;
}

// Which of several values that stand beside each other reads.
const Value& read_of(const std::vector<Given>& entries, Type type, bool removal_wins) {
  const auto reads_below = [&](const Given& a, const Given& b) {
    if (type == Type::max_register || type == Type::min_register) {
      const auto order = compare_numerically(a.value, b.value);
      if (order != 0) return type == Type::max_register ? order < 0 : order > 0;
    }
    if (removal_wins && a.value != b.value) return a.value.as_bool();
    return is_before(a, b);
  };
  return std::ranges::max_element(entries, reads_below)->value;
}

// What a counter was set to is part of it.
Path shown(const Path& place) {
  return place.parent().type() == Type::counter ? place.parent() : place;
}

// Of all that is hidden, expiries alone are undone.
bool is_of_expiry(const Path& path) {
  return path.starts_with(Path().map(expiry_map).map(timetable_name)) &&
         (path.type() == Type::map || path.steps().back().key == Value(""));
}

bool has(const std::vector<Given>& entries, const Dot& dot) {
  return std::ranges::find(entries, dot, &Given::dot) != entries.end();
}

}  // namespace

// Writes what was found to change, place by place.
class Reverting {
 public:
  explicit Reverting(Transaction& transaction) : store_(*transaction.store_) {}

  Status apply(const Event& event, std::vector<Past>& pasts, bool redo) {
    own_places_ = places_to_revert(event);
    for (Past& past : pasts) {
      find_changes(event, past, redo);
      if (Status status = apply(*past.changes); !status.ok()) return status;
    }
    report_void_moves();
    return revert_removal_marks(store_, event, redo);
  }

  // Has the event say what it did. It touches all places of the other one, also where there was
  // nothing to do: so that whoever looks there finds it.
  Status remember(const Event& event, bool undoes) {
    for (const Path& place : places_to_revert(event)) {
      const auto index = writable(place);
      if (!index.ok()) return index.error();
      if (place.type() != Type::counter) {
        store_.writes.remove_entries(*index, Dot{});
      } else if (store_.tree.is_live(store_.tree.node(*index))) {
        store_.writes.counter_add(*index, 0);
      } else {
        store_.writes.counter_reset(*index);
      }
    }
    reverting::write_record(store_, {event.id(), undoes, std::move(renewed_)});
    return {};
  }

  Reverted result() && { return std::move(result_); }

 private:
  Status apply(const Changes& changes) {
    changes_ = &changes;
    names_ = changes.told.names();
    for (const Renewed& renewed : renewed_) names_.add(renewed);
    Path last;
    for (const Change& change : changes.all) {
      const std::size_t size = store_.writes.size();
      const std::size_t kept = result_.kept.size();
      if (has_another_type(change.place)) {
        keep(change, "it has since been replaced by a value of another type");
        continue;
      }
      const Status status = apply(change);
      if (!status.ok() && status.error().code == ErrorCode::not_found) {
        keep(change, "its enclosing list element has since been removed");
        continue;
      }
      if (!status.ok()) return status;
      for (const std::string& reason : change.kept) keep(change, reason);
      if (store_.writes.size() == size || result_.kept.size() != kept) continue;
      if (Path place = shown(change.place); place != last) {
        ++result_.cells;
        last = std::move(place);
      }
    }
    for (const Change& change : changes.all) {
      if (change.looks.empty()) continue;
      if (Status status = repaint(change); !status.ok()) return status;
    }
    return {};
  }

  void keep(const Change& change, std::string reason) {
    if (RemovalMarks::is_mark(change.place)) return;
    result_.kept.push_back({shown(change.place), std::move(reason)});
  }

  Status apply(const Change& change) {
    if (change.bounded) return turn_bounded(change, *change.bounded);
    if (change.counted) return turn_counter(change, *change.counted);
    if (change.entries) {
      if (Status status = turn_entries(change, *change.entries); !status.ok()) return status;
    }
    return turn_elements(change);
  }

  // Whether restoring a place would put a second value under a name that a later event has written.
  bool has_another_type(const Path& place) {
    if (place.is_root() || is_hidden(place.steps())) return false;
    store_.writes.settle();
    const NodeTree& tree = store_.tree;
    NodeIndex map = NodeTree::root;
    for (const Step& step : place.steps()) {
      if (map == no_node || tree.node(map).type != Type::map) return false;
      const NodeIndex cell = tree.find_child(map, step.type, step.key);
      if (cell == no_node || tree.node(cell).live == 0) {
        const Name name(store_, map, step.key);
        const bool is_of_number = step.type == Type::reg || step.type == Type::counter ||
                                  (step.type == Type::map && is_float_place(place));
        return name.type() && !(is_of_number && name.number()) &&
               !are_near(own_places_, tree.path_of(name.cell()).steps());
      }
      map = cell;
    }
    return false;
  }
  static bool is_float_place(const Path& place) {
    return std::ranges::any_of(place.steps(),
                               [](const Step& step) { return is_float_part(step.type, step.key); });
  }

  // ---- Where things are now ----

  // By which of its names an element is here.
  std::optional<Dot> living(NodeIndex index, const Dot& first) const {
    if (index == no_node || !store_.tree.node(index).extra) return std::nullopt;
    const auto& extra = *store_.tree.node(index).extra;
    for (const Dot& name : names_.all(first)) {
      const ElementId id = store_.writers.to_element(name);
      if ((extra.list && extra.list->lives(id)) || (extra.text && extra.text->lives(id))) {
        return name;
      }
    }
    return std::nullopt;
  }
  // The place by the names that elements have now. Nothing where one that it lies in is not here.
  std::optional<Path> now(const Path& place) {
    store_.writes.settle();
    Path path;
    for (const Step& step : place.steps()) {
      if (path.type() != Type::list || path.is_root()) {
        path = path.child(step.type, step.key);
        continue;
      }
      const auto element = living(store_.tree.find(path), element_of_key(step.key));
      if (!element) return std::nullopt;
      path = path.child(step.type, element_key(*element));
    }
    return path;
  }
  NodeIndex find_now(const Path& place) {
    const std::optional<Path> path = now(place);
    return path ? store_.tree.find(*path) : no_node;
  }
  Result<NodeIndex> writable(const Path& place) {
    const std::optional<Path> path = now(place);
    if (!path) return make_error(ErrorCode::not_found, "an element was removed", place.to_string());
    const NodeIndex index = store_.tree.find_or_create(*path);
    if (Status status = store_.writes.check_writable(index); !status.ok()) return status.error();
    return index;
  }

  // ---- Registers, flags, elements of sets, nodes of trees, maps that merely exist ----

  Status turn_entries(const Change& change, const Turn<std::vector<Given>>& entries) {
    const NodeIndex found = find_now(change.place);
    std::vector<Given> here;
    if (found != no_node) {
      for (const Entry& entry : std::get<Entries>(store_.tree.node(found).cell)) {
        here.push_back({store_.writers.to_dot(entry.dot()), entry.time, entry.value});
      }
    }
    // The record of an assignment describes elements that the undo does not restore as they were.
    const bool is_list = change.place.type() == Type::list;
    if (is_list && !here.empty() && !entries.to.empty()) return {};
    const bool is_mark = change.place.parent().type() == Type::text;
    const auto is_own = [&](const Dot& dot) {  // of this very transaction
      return dot.replica == store_.writers.self() &&
             dot.sequence > store_.writers.clock().get(dot.replica);
    };
    const bool is_new = std::ranges::any_of(here, [&](const Given& given) {
      return !changes_->told.knows(given.dot) && !is_own(given.dot);
    });
    // What is here and is not to be: of what came meanwhile nobody knows what it saw.
    std::vector<Dot> gone;
    std::vector<Given> left;
    for (const Given& given : here) {
      const bool goes = is_new || is_mark
                            ? has(entries.from, given.dot) && !has(entries.to, given.dot)
                            : !has(entries.to, given.dot);
      if (goes) {
        gone.push_back(given.dot);
      } else {
        left.push_back(given);
      }
    }
    if (is_mark) return remove(found, gone);  // the others show by how they look
    if (is_new) {
      keep(change, "it has since been rewritten");
      return remove(found, gone);
    }
    if (entries.to.empty()) return remove(found, gone);
    auto index = writable(change.place);
    if (!index.ok()) return index.error();
    const Type type = change.place.type();
    const bool removal_wins = store_.tree.removal_wins(store_.tree.node(*index));
    const Value value = is_list ? Value() : read_of(entries.to, type, removal_wins);
    if (!left.empty() && read_of(left, type, removal_wins) == value) return remove(*index, gone);
    if (here.size() == 1 && here.front().value == value) return {};
    if (type == Type::multi_register && entries.to.size() > 1) {
      keep(change, "only one of the concurrent values is restored");
    }
    store_.writes.put(*index, value);
    if (type == Type::element && change.place.parent().type() == Type::tree) {
      moves_.push_back({change.place, std::string(decode_tree_place(value.as_bytes())->parent)});
    }
    return {};
  }

  // A tree ignores a move that would create a cycle, or whose target is gone. This shows only when
  // all of the event's nodes are in place.
  void report_void_moves() {
    for (const auto& [place, parent] : moves_) {
      const NodeIndex index = find_now(place.parent());
      if (index == no_node) continue;
      const TreeRef tree(&store_, store_.tree.ref(index));
      const std::optional<std::string> actual = tree.parent(place.steps().back().key.contents());
      if (!actual || *actual == parent) continue;
      result_.kept.push_back({place, tree.contains(parent)
                                         ? "moving it under \"" + parent + "\" would create a cycle"
                                         : "its parent \"" + parent + "\" has since been removed"});
    }
  }

  Status remove(NodeIndex index, const std::vector<Dot>& entries) {
    for (const Dot& dot : entries) store_.writes.remove_entries(index, dot);
    return {};
  }

  // ---- Counters ----

  Status turn_counter(const Change& change, const Turn<Counted>& sums) {
    auto index = writable(change.place);
    if (!index.ok()) return index.error();
    if (is_scored_member(store_.tree, *index)) return turn_score(change, *index, sums);
    const auto& increments = std::get<CounterEntries>(store_.tree.node(*index).cell);
    if (!sums.to.is_there && sum_of(increments) == saturate(sums.from.sum)) {
      store_.writes.counter_reset(*index);
      return {};
    }
    const std::int64_t more = saturate(sums.to.sum - sums.from.sum);
    if (more == 0 && !store_.tree.is_live(store_.tree.node(*index))) {
      // One of 0 is there again by adding 0; what it was set to may be all that shows, and go.
      store_.writes.counter_add(*index, 0);
      return {};
    }
    return CounterRef(&store_, store_.tree.ref(*index)).add(more);
  }

  Status turn_score(const Change& change, NodeIndex member, const Turn<Counted>& sums) {
    const auto is_new = [&](const CounterEntry& part) {
      const Dot dot = store_.writers.to_dot({part.replica, part.sequence});
      return part.live() && !changes_->told.knows(dot);
    };
    const auto& parts = std::get<CounterEntries>(store_.tree.node(member).cell);
    if (!sums.to.is_there && std::ranges::none_of(parts, is_new)) {
      store_.writes.counter_reset(member);
    } else if (!store_.writes.score_add(member, sums.to.score - sums.from.score)) {
      keep(change, "the score would not be finite");
    }
    return {};
  }

  Status turn_bounded(const Change& change, const Turn<std::optional<Bounded>>& values) {
    auto index = writable(change.place);
    if (!index.ok()) return index.error();
    BoundedCounterRef counter(&store_, store_.tree.ref(*index));
    if (!values.to) {
      if (counter.value() == values.from->value) {
        store_.writes.remove_subtree(*index, false);
      } else {
        keep(change, "later writes changed its contents");
      }
      return {};
    }
    if (!values.from) {
      if (Status made = counter.create(values.to->bound); !made.ok()) return made;
    }
    const std::int64_t from = values.from ? values.from->value : values.to->bound;
    const std::int64_t more = saturate(static_cast<WideSum>(values.to->value) - from);
    if (more >= 0) return more == 0 ? Status() : counter.increment(more);
    const std::int64_t less = saturate(-static_cast<WideSum>(more));
    if (counter.rights_here() < less) {
      keep(change, "this replica holds only " + std::to_string(counter.rights_here()) + " of the " +
                       std::to_string(less) + " escrow rights needed to revert it");
      return {};
    }
    return counter.decrement(less);
  }

  // ---- Lists, texts and logs ----

  Status turn_elements(const Change& change) {
    if (change.elements.empty()) return {};
    if (change.place.type() == Type::log) return turn_log(change);
    if (Status status = remove_elements(change); !status.ok()) return status;
    return place_elements(change.place, change.elements);
  }

  Status turn_log(const Change& change) {
    std::vector<Value> back;
    for (const Item& item : change.elements) {
      if (item.comes) back.push_back(item.element.value);
    }
    if (back.empty()) {
      keep(change, "a log is append-only");
      return {};
    }
    auto index = writable(change.place);
    if (!index.ok()) return index.error();
    LogRef log(&store_, store_.tree.ref(*index));
    if (log.size() == 0) return log.append(back);
    keep(change, "the log has since been recreated");
    return {};
  }

  std::size_t index_of(NodeIndex index, const Dot& element) const {
    const auto& extra = *store_.tree.node(index).extra;
    const ElementId id = store_.writers.to_element(element);
    return extra.list ? extra.list->standing(id)->live_before
                      : extra.text->standing(id)->live_before;
  }

  Status remove_elements(const Change& change) {
    const NodeIndex index = find_now(change.place);
    std::vector<std::size_t> gone;
    for (const Item& item : change.elements) {
      if (!item.goes) continue;
      if (const auto element = living(index, item.element.first)) {
        gone.push_back(index_of(index, *element));
      }
    }
    std::ranges::sort(gone, std::greater());
    for (std::size_t i = 0; i < gone.size();) {
      std::size_t end = i + 1;
      while (end < gone.size() && gone[end] + 1 == gone[end - 1]) ++end;
      const NodeRef ref = store_.tree.ref(index);
      const Status status = change.place.type() == Type::text
                                ? TextRef(&store_, ref).remove(gone[end - 1], end - i)
                                : ListRef(&store_, ref).remove(gone[end - 1], end - i);
      if (!status.ok()) return status;
      i = end;
    }
    store_.writes.settle();
    return {};
  }

  // What comes, or goes back, stands behind what stood before it, as far as that is here.
  Status place_elements(const Path& place, const std::vector<Item>& items) {
    const bool any =
        std::ranges::any_of(items, [](const Item& item) { return item.comes || item.moves; });
    if (!any) return {};
    auto index = writable(place);
    if (!index.ok()) return index.error();
    std::vector<const Item*> run;
    std::optional<Dot> before;
    for (const Item& item : items) {
      const std::optional<Dot> element = living(*index, item.element.first);
      if (!element) {
        if (item.comes) run.push_back(&item);
        continue;
      }
      if (item.moves) {
        const std::size_t from = index_of(*index, *element);
        std::size_t to = before ? index_of(*index, *before) + 1 : 0;
        if (to > from) --to;
        if (to != from) {
          const Status status = ListRef(&store_, store_.tree.ref(*index)).move(from, to);
          if (!status.ok()) return status;
        }
      }
      const std::size_t at = before ? index_of(*index, *before) + 1 : index_of(*index, *element);
      if (Status status = insert(place, *index, at, run); !status.ok()) return status;
      before = element;
    }
    const std::size_t at =
        before ? index_of(*index, *before) + 1 : store_.writes.sequence_size(*index);
    return insert(place, *index, at, run);
  }

  Status insert(const Path& place, NodeIndex index, std::size_t at, std::vector<const Item*>& run) {
    const NodeRef ref = store_.tree.ref(index);
    for (auto item = run.begin(); item != run.end();) {
      auto end = item;
      Status status;
      if (place.type() == Type::text) {
        std::string text;
        for (; end != run.end(); ++end) text += (*end)->element.value.as_string();
        status = TextRef(&store_, ref).insert(at, text);
      } else if ((*item)->is_container) {
        ++end;
        store_.writes.list_insert_place(index, at);
      } else {
        std::vector<Value> values;
        for (; end != run.end() && !(*end)->is_container; ++end) {
          values.push_back((*end)->element.value);
        }
        status = ListRef(&store_, ref).insert(at, values);
      }
      if (!status.ok()) return status;
      store_.writes.settle();
      note_names(index, at, {item, end});
      at += static_cast<std::size_t>(end - item);
      item = end;
    }
    run.clear();
    return {};
  }

  // That elements which were inserted at an index stand for those of a run.
  void note_names(NodeIndex index, std::size_t at, std::span<const Item* const> run) {
    std::vector<Renewed> renewed;
    auto item = run.begin();
    const auto note = [&](const auto& piece) {
      Dot now = store_.writers.to_dot({piece.id.replica, piece.id.sequence});
      for (std::uint64_t i = 0; i < piece.count; ++i, ++now.sequence, ++item) {
        const Dot& former = (*item)->element.first;
        const bool goes_on = !renewed.empty() &&
                             is_next(renewed.back().now, renewed.back().count, now) &&
                             is_next(renewed.back().former, renewed.back().count, former);
        if (!goes_on) renewed.push_back({now, former, 0});
        ++renewed.back().count;
      }
    };
    const auto& extra = *store_.tree.node(index).extra;
    if (extra.list) {
      extra.list->for_each_live(at, run.size(), note);
    } else {
      extra.text->for_each_live(at, run.size(), note);
    }
    for (const Renewed& one : renewed) names_.add(one);
    renewed_.insert(renewed_.end(), renewed.begin(), renewed.end());
  }
  static bool is_next(const Dot& first, std::uint64_t count, const Dot& dot) {
    return dot.replica == first.replica && dot.sequence == first.sequence + count;
  }

  Status repaint(const Change& change) {
    const NodeIndex index = find_now(change.place);
    std::vector<std::pair<std::size_t, const Look*>> wanted;
    for (const Look& look : change.looks) {
      if (const auto element = living(index, look.first)) {
        wanted.emplace_back(index_of(index, *element), &look);
      }
    }
    if (wanted.empty()) return {};
    std::ranges::sort(wanted);
    return reverting::repaint(TextRef(&store_, store_.tree.ref(index)), wanted);
  }

  Store& store_;
  Expiries::Suspension as_held_{store_.expiries};
  const Changes* changes_ = nullptr;  // those at hand
  std::vector<Path> own_places_;      // that the event wrote
  Names names_;
  std::vector<Renewed> renewed_;
  std::vector<std::pair<Path, std::string>> moves_;  // nodes of trees, with their new parents
  Reverted result_;
};

void find_changes(const Event& event, Past& past, bool redo) {
  if (!past.changes) past.changes = std::make_shared<const Changes>(event, past, redo);
}

std::vector<Path> places_to_revert(const Event& event) {
  std::vector<Path> written;
  for (const Path& path : paths_of(event)) {
    if (is_hidden(path.steps()) && !is_of_expiry(path)) continue;
    // What lies in an element of a list may have come back in another one; marks are on a text.
    std::vector<Step> steps;
    for (const Step& step : path.steps()) {
      steps.push_back(step);
      const bool is_whole = step.type == Type::bounded_counter || step.type == Type::counter ||
                            step.type == Type::list || step.type == Type::text;
      if (is_whole) break;
    }
    written.emplace_back(std::move(steps));
  }
  std::ranges::sort(written);
  std::vector<Path> places;
  for (Path& path : written) {
    if (places.empty() || !path.starts_with(places.back())) places.push_back(std::move(path));
  }
  return places;
}

Result<Reverted> revert(Transaction& transaction, const Event& event, std::vector<Past> pasts) {
  Reverting reverting(transaction);
  if (Status status = reverting.apply(event, pasts, false); !status.ok()) return status.error();
  return std::move(reverting).result();
}

Result<Reverted> undo(Transaction& transaction, const Event& event, std::vector<Past> pasts) {
  Reverting reverting(transaction);
  Status status = reverting.apply(event, pasts, false);
  if (status.ok()) status = reverting.remember(event, true);
  if (!status.ok()) return status.error();
  return std::move(reverting).result();
}

Result<Reverted> redo(Transaction& transaction, const Event& event, std::vector<Past> pasts) {
  Reverting reverting(transaction);
  Status status = reverting.apply(event, pasts, true);
  if (status.ok()) status = reverting.remember(event, false);
  if (!status.ok()) return status.error();
  return std::move(reverting).result();
}

std::optional<Undoing> undoing_of(const Event& event) {
  const auto record = reverting::record_of(event);
  return record ? std::optional(Undoing{record->event, record->undoes}) : std::nullopt;
}

}  // namespace rejoin
