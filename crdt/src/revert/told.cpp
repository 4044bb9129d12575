#include "revert/told.h"

#include <algorithm>
#include <span>
#include <utility>

#include "cells/effect.h"
#include "cells/element_key.h"
#include "document/event_applier.h"
#include "nodes/scores.h"
#include "types/view_access.h"
#include "values/utf8.h"

namespace rejoin::reverting {
namespace {

// The places of an event within one that is told.
std::vector<Path> places_within(const Path& place, const Event& event) {
  std::vector<Path> places = places_to_revert(event);
  std::erase_if(places, [&](const Path& one) { return !one.starts_with(place); });
  if (places.empty()) places.push_back(place);
  return places;
}

// Calls visit(dot) for each element that a write removed, from a list or text.
template <class Visit>
void for_each_erased(const Written& write, Visit visit) {
  for (const Written::Range& range : write.erased) {
    for (Sequence i = 0; i < range.count; ++i) {
      const Sequence at = range.first.sequence;
      visit(Dot{range.first.replica, range.descending ? at - i : at + i});
    }
  }
}

Clock clock_of(const std::vector<Dot>& dots) {
  Clock clock;
  for (const Dot& dot : dots) clock.advance(dot);
  return clock;
}

// The running total at the increment `last`, if a reset in this event ends there.
std::optional<std::int64_t> total_reset_by(const Event& event, const Dot& last) {
  EventEffects effects(event);
  for (Effect effect; effects.next(effect);) {
    if (effect.kind != EffectKind::counter_reset) continue;
    for (const Effect::Reset& reset : effect.resets) {
      if (effects.dot(reset.dot) == last) return reset.total;
    }
  }
  return std::nullopt;
}

// Follows the dependencies among these events only. They are in causal order.
bool last_depends_on_first(std::span<const Event* const> events) {
  std::map<ReplicaId, Dot> dependents;  // the earliest of each writer
  dependents.emplace(events.front()->writer(), events.front()->id());
  for (const Event* event : events) {
    const bool depends = std::ranges::any_of(dependents, [&](const auto& dependent) {
      return event->dependencies().includes(dependent.second);
    });
    if (depends) dependents.emplace(event->writer(), event->id());
  }
  return dependents.contains(events.back()->writer());
}

}  // namespace

void Elements::sort() { std::ranges::sort(named_); }

bool Elements::has(const Dot& first) const {
  return std::ranges::binary_search(named_, first) ||
         std::ranges::any_of(clocks_, [&](const Clock& clock) { return clock.includes(first); });
}

// ---- Taking it in ----

Told::Told(const Event& event, Past& past, bool ordered_with_it)
    : seen_(past.seen), store_(ViewAccess::store(past.before.root())) {
  const std::vector<Path> places = places_within(past.place, event);
  for (const Path& place : places) {
    if (const NodeIndex node = store_->tree.find(place); node != no_node) take_ground(node);
  }
  for (const EventPtr& one : past.since) events_.push_back(one.get());
  const auto is_it = [&](const Event* one) { return one->id() == event.id(); };
  if (std::ranges::none_of(events_, is_it)) events_.insert(events_.begin(), &event);

  std::vector<std::vector<Written>> writes;
  std::vector<std::optional<Record>> records;
  for (const Event* one : events_) {
    by_id_.emplace(one->id(), writes.size());
    records.push_back(record_of(*one));
    writes.push_back(writes_near(*one, past.place));
  }
  it_ = by_id_.at(event.id());
  find_parts(records);
  for (std::size_t i = 0; i < events_.size(); ++i) {
    for (Written& write : writes[i]) {
      if (!are_near(places, write.path.steps())) continue;
      Path place = names_.first(write.path);
      lines_[std::move(place)].push_back({i, std::move(write)});
    }
    if (parts_[i] == Part::undoes) continue;
    const bool with_moves = counts(i, past.place, ordered_with_it);
    EventApplier(*store_).replay_elements(
        *events_[i], places, with_moves, [&](const Dot& element) { return names_.first(element); });
  }
}

void Told::take_ground(NodeIndex index) {
  const Node& node = store_->tree.node(index);
  Ground ground;
  if (const auto* parts = std::get_if<CounterEntries>(&node.cell)) {
    for (const CounterEntry& part : *parts) {
      ground.counted.emplace(store_->writers.id(part.replica), part);
    }
  } else {
    for (const Entry& entry : std::get<Entries>(node.cell)) {
      ground.entries.push_back({store_->writers.to_dot(entry.dot()), entry.time, entry.value});
    }
  }
  const bool has_elements = node.extra && (node.extra->list || node.extra->text);
  if (has_elements || !ground.entries.empty() || !ground.counted.empty()) {
    ground_.emplace(store_->tree.path_of(index), std::move(ground));
  }
  store_->tree.for_each_child(index, [&](NodeIndex child) { take_ground(child); });
}

void Told::find_parts(const std::vector<std::optional<Record>>& records) {
  parts_.assign(events_.size(), Part::counts);
  std::map<std::size_t, std::size_t> last;  // by what was undone: who said so last
  for (std::size_t i = 0; i < events_.size(); ++i) {
    if (!records[i]) continue;
    const auto undone = by_id_.find(records[i]->event);
    // What happened before all of these is as it was left.
    if (undone == by_id_.end()) continue;
    parts_[i] = Part::undoes;
    for (const Renewed& renewed : records[i]->renewed) names_.add(renewed);
    const auto [at, is_first] = last.emplace(undone->second, i);
    const Event& other = *events_[at->second];
    if (!is_first &&
        std::pair(other.time(), other.id()) < std::pair(events_[i]->time(), events_[i]->id())) {
      at->second = i;
    }
  }
  for (const auto& [undone, by] : last) {
    if (records[by]->undoes) parts_[undone] = Part::is_undone;
  }
  parts_[it_] = Part::is_it;
}

std::optional<std::size_t> Told::event_of(const Dot& dot) const {
  const auto found = by_id_.lower_bound(dot);
  if (found == by_id_.end() || found->first.replica != dot.replica ||
      events_[found->second]->first() > dot.sequence) {
    return std::nullopt;
  }
  return found->second;
}

// ---- What counts ----

bool Told::counts(std::size_t event, const Path& place, bool with_it) const {
  const Part part = parts_[event];
  return part == Part::counts || (with_it && part == Part::is_it) ||
         (part != Part::undoes && is_kept(event, place));
}

bool Told::made(std::size_t event, const Path& place) const {
  const Path above = place.parent();
  if (above.type() == Type::list) {
    return event_of(element_of_key(place.steps().back().key)) == event;
  }
  const auto lines = lines_.find(above.child(Type::element, place.steps().back().key));
  return lines != lines_.end() && std::ranges::any_of(lines->second, [&](const Line& line) {
           return line.event == event && line.write.kind == Written::Kind::put &&
                  line.write.replaced.empty();
         });
}

bool Told::is_kept(std::size_t event, const Path& place) const {
  const std::vector<Step>& steps = place.steps();
  std::vector<Step> above;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    above.push_back(steps[i]);
    if (i == 0) continue;
    const bool in_tree = steps[i - 1].type == Type::tree;
    if (!in_tree && (steps[i - 1].type != Type::list || steps[i].type != Type::map)) continue;
    above.back().type = Type::map;  // where a node of a tree has its place, and what is in it
    const Path whole(above);
    above.back().type = steps[i].type;
    if (!made(event, whole)) continue;
    for (auto at = lines_.lower_bound(whole); at != lines_.end() && at->first.starts_with(whole);
         ++at) {
      const bool by_others = std::ranges::any_of(at->second, [&](const Line& line) {
        return line.event > event && parts_[line.event] == Part::counts;
      });
      if (by_others) return true;
    }
  }
  return false;
}

std::vector<const Told::Line*> Told::lines(const Path& place) const {
  std::vector<const Line*> found;
  for (Path at = place;; at = at.parent()) {
    if (const auto here = lines_.find(at); here != lines_.end()) {
      for (const Line& line : here->second) {
        const bool is_above = line.write.kind == Written::Kind::remove_below;
        if (at == place || is_above) found.push_back(&line);
      }
    }
    if (at.is_root()) break;
  }
  std::ranges::sort(found, [](const Line* a, const Line* b) {
    return std::pair(a->event, a->write.first.sequence) <
           std::pair(b->event, b->write.first.sequence);
  });
  return found;
}

// ---- What reads ----

std::vector<Given> Told::entries(const Path& place, bool with_it) const {
  std::vector<Given> alive;
  if (const auto ground = ground_.find(place); ground != ground_.end()) {
    alive = ground->second.entries;
  }
  // What writes took away that do not count: whoever took those away had seen it.
  std::map<Dot, Clock> behind;
  bool was_removed = false;
  for (const Line* line : lines(place)) {
    const Written& write = line->write;
    const bool keeps = write.keeps_self && write.path.depth() == place.depth();
    const bool of_entries = write.kind == Written::Kind::put ||
                            write.kind == Written::Kind::remove ||
                            (write.kind == Written::Kind::remove_below && !keeps);
    if (!of_entries) continue;
    Clock taken = clock_of(write.replaced);
    for (const auto& [by, clock] : behind) {
      if (taken.includes(by)) taken.join(clock);
    }
    if (!counts(line->event, place, with_it)) {
      if (write.kind == Written::Kind::put) {
        behind.emplace(write.first, std::move(taken));
      } else {
        was_removed |= !write.replaced.empty();
      }
      continue;
    }
    if (was_removed && seen_) taken.join(seen_(*events_[line->event]));
    std::erase_if(alive, [&](const Given& given) { return taken.includes(given.dot); });
    if (write.kind == Written::Kind::put) {
      alive.push_back({write.first, events_[line->event]->time(), write.values.front()});
    }
  }
  return alive;
}

Counted Told::counted(const Path& place, bool with_it) const {
  struct Added {
    Dot dot;
    std::int64_t total;
    std::int64_t former;
    Sequence after;  // it sums the increments after this one, up to `dot`
  };
  std::vector<Added> added;
  struct Last {
    Sequence sequence = 0;
    std::int64_t total = 0;
  };
  std::map<ReplicaId, Last> last;
  if (const auto ground = ground_.find(place); ground != ground_.end()) {
    for (const auto& [replica, part] : ground->second.counted) {
      last[replica] = {part.sequence, part.total};
      if (part.live()) {
        added.push_back({{replica, part.sequence}, part.total, part.base, part.base_sequence});
      }
    }
  }
  bool was_reset = false;
  for (const Line* line : lines(place)) {
    const Written& write = line->write;
    const bool is_counted = counts(line->event, place, with_it);
    if (write.kind == Written::Kind::add) {
      // After a reset the total may have begun anew.
      Last& before = last[write.first.replica];
      const std::int64_t former =
          write.reset_at >= before.sequence ? write.reset_total : before.total;
      before = {write.first.sequence, write.total};
      if (is_counted) added.push_back({write.first, write.total, former, write.first.sequence - 1});
    } else if (write.kind == Written::Kind::reset && is_counted) {
      const Clock named = clock_of(write.replaced);
      Clock taken = named;
      if (was_reset && seen_) taken.join(seen_(*events_[line->event]));
      std::erase_if(added, [&](const Added& one) { return taken.includes(one.dot); });
      // The ground sums each writer's increments, and a concurrent reset may cover only some.
      for (Added& one : added) {
        const Dot end{one.dot.replica, named.get(one.dot.replica)};
        if (end.sequence <= one.after) continue;
        one.former = total_reset_by(*events_[line->event], end).value_or(one.former);
        one.after = end.sequence;
      }
    } else if (write.kind == Written::Kind::reset) {
      was_reset |= !write.replaced.empty();
    }
  }
  Counted counted{!added.empty(), 0};
  const bool is_score = place.parent().type() == Type::sorted_set;
  for (const Added& one : added) {
    if (is_score) {
      counted.score += score_difference(one.total, one.former);
    } else {
      counted.sum += static_cast<WideSum>(one.total) - one.former;
    }
  }
  return counted;
}

std::optional<Bounded> Told::bounded(const Path& place, bool with_it) const {
  const std::vector<Given> bounds = entries(place, with_it);
  bool is_there = !bounds.empty();
  WideSum rights = 0;
  for (const Path& holder : known_below(place)) {
    if (holder.type() != Type::counter) {  // who asks for rights makes it exist, too
      is_there |= !entries(holder, with_it).empty();
      continue;
    }
    const Counted held = counted(holder, with_it);
    is_there |= held.is_there;
    rights += std::max<WideSum>(held.sum, 0);
  }
  if (!is_there) return std::nullopt;
  std::int64_t bound = bounds.empty() ? 0 : bounds.front().value.as_integer();
  for (const Given& given : bounds) bound = std::max(bound, given.value.as_integer());
  return Bounded{saturate(bound + rights), bound};
}

// ---- Lists, logs, texts ----

bool Told::is_inserted(const Path& place, const Dot& first, bool with_it) const {
  const std::optional<std::size_t> event = event_of(first);
  return !event || counts(*event, place.child(Type::map, element_key(first)), with_it);
}

std::vector<Element> Told::elements(const Path& place) const {
  std::vector<Element> elements;
  const NodeIndex index = store_->tree.find(place);
  if (index == no_node || !store_->tree.node(index).extra) return elements;
  const auto& extra = *store_->tree.node(index).extra;
  if (extra.list) {
    extra.list->for_each_live(0, extra.list->live_count(), [&](const ListSequence::Piece& piece) {
      for (std::uint64_t i = 0; i < piece.count; ++i) {
        const ElementId id = extra.list->element_at(piece.id.plus(i));
        elements.push_back({store_->writers.to_dot({id.replica, id.sequence}), piece.content[i]});
      }
    });
  }
  if (extra.text) {
    extra.text->for_each_live(0, extra.text->live_count(), [&](const TextSequence::Piece& piece) {
      Dot dot = store_->writers.to_dot({piece.id.replica, piece.id.sequence});
      for (std::size_t at = 0; at < piece.content.size(); ++dot.sequence) {
        std::size_t end = at + 1;
        while (end < piece.content.size() && is_utf8_continuation(piece.content[end])) ++end;
        elements.push_back({dot, Value(piece.content.substr(at, end - at))});
        at = end;
      }
    });
  }
  return elements;
}

Told::Done Told::done(const Path& place, bool by_it) const {
  Done done;
  for (const Line* line : lines(place)) {
    const Written& write = line->write;
    const bool is_wanted = by_it ? line->event == it_ : counts(line->event, place, false);
    if (!is_wanted) continue;
    switch (write.kind) {
      case Written::Kind::insert:
        if (!by_it) break;  // nobody asks
        for (Sequence i = 0; i < write.count; ++i) {
          done.inserted.add(names_.first({write.first.replica, write.first.sequence + i}));
        }
        break;
      case Written::Kind::erase:
        for_each_erased(write, [&](const Dot& dot) { done.removed.add(names_.first(dot)); });
        break;
      case Written::Kind::remove_below:
        done.removed.add_all_within(clock_of(write.replaced));
        break;
      case Written::Kind::move:
        if (by_it || !was_seen(line->event)) done.moved.add(names_.first(write.element));
        break;
      default:
        break;
    }
  }
  for (Elements* elements : {&done.inserted, &done.removed, &done.moved}) elements->sort();
  return done;
}

// ---- Where ----

bool Told::wrote(const Path& place, std::initializer_list<Written::Kind> kinds) const {
  const auto found = lines_.find(place);
  return found != lines_.end() && std::ranges::any_of(found->second, [&](const Line& line) {
           return line.event == it_ && std::ranges::count(kinds, line.write.kind) > 0;
         });
}

bool Told::others_wrote(const Path& place, std::initializer_list<Written::Kind> kinds) const {
  return std::ranges::any_of(lines(place), [&](const Line* line) {
    return parts_[line->event] == Part::counts && std::ranges::count(kinds, line->write.kind) > 0;
  });
}

std::vector<Path> Told::known_below(const Path& place) const {
  std::set<Path> known;
  for (auto at = lines_.lower_bound(place); at != lines_.end() && at->first.starts_with(place);
       ++at) {
    known.insert(at->first);
  }
  for (auto at = ground_.lower_bound(place); at != ground_.end() && at->first.starts_with(place);
       ++at) {
    known.insert(at->first);
  }
  return {known.begin(), known.end()};
}

std::set<Path> Told::concerned() const {
  std::set<Path> places;
  for (const auto& [place, lines] : lines_) {
    const auto is_own = [&](const Line& line) { return line.event == it_; };
    if (std::ranges::none_of(lines, is_own)) continue;
    places.insert(place);
    const bool removes = wrote(place, {Written::Kind::remove_below});
    if (!removes && place.type() != Type::list) continue;
    const Done own = done_by_it(place);
    for (Path& below : known_below(place)) {
      if (below.depth() == place.depth()) continue;
      const auto touched = [&] {
        const Dot element = element_of_key(below.steps()[place.depth()].key);
        return own.inserted.has(element) || own.removed.has(element);
      };
      if (removes || touched()) places.insert(std::move(below));
    }
  }
  return places;
}

bool Told::was_there(const Path& place) const {
  if (ground_.contains(place)) return true;
  const auto found = lines_.find(place);
  return found != lines_.end() && found->second.front().event < it_;
}

bool Told::was_seen(std::size_t event) const {
  return event < it_ && (!seen_ || seen_(*events_[it_]).includes(events_[event]->id()));
}

bool Told::saw_it(const Dot& dot) const {
  const std::optional<std::size_t> event = event_of(dot);
  if (!event || *event <= it_) return false;
  const Event& other = *events_[*event];
  if (other.writer() == events_[it_]->writer()) return true;
  if (seen_) return seen_(other).includes(events_[it_]->id());
  return last_depends_on_first(std::span(events_).subspan(it_, *event - it_ + 1));
}

}  // namespace rejoin::reverting
