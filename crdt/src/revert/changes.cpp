#include "revert/changes.h"

#include <algorithm>
#include <set>
#include <utility>

#include "cells/element_key.h"

namespace rejoin::reverting {
namespace {

using Kind = Written::Kind;

bool are_same(const std::vector<Given>& a, const std::vector<Given>& b) {
  return std::ranges::equal(a, b, {}, &Given::dot, &Given::dot);
}

// What lies in a bounded counter is part of it.
Path whole_cell(const Path& place) {
  std::vector<Step> steps;
  for (const Step& step : place.steps()) {
    steps.push_back(step);
    if (step.type == Type::bounded_counter) break;
  }
  return Path(std::move(steps));
}

class Finder {
 public:
  Finder(const Told& told, bool redo) : told_(told), redo_(redo) {}

  std::vector<Change> find() {
    std::set<Path> places;
    for (const Path& place : told_.concerned()) {
      places.insert(whole_cell(place));
      if (place.parent().type() == Type::text) places.insert(place.parent());  // looks otherwise
    }
    std::vector<Change> changes;
    for (const Path& place : places) {
      if (lies_in(place, going_)) continue;
      const bool is_anew = lies_in(place, coming_);
      if (!is_anew && told_.stays(place)) {
        if (place.type() == Type::element && told_.wrote(place, {Kind::put})) {
          changes.push_back({place, {}, {}, {}, {}, {}, {"later writes changed its contents"}});
        }
        continue;
      }
      changes.push_back(change_at(place, is_anew));
    }
    return changes;
  }

 private:
  static bool lies_in(const Path& place, const std::set<Path>& elements) {
    for (Path above = place; !elements.empty() && !above.is_root(); above = above.parent()) {
      if (elements.contains(above)) return true;
    }
    return false;
  }

  // `read(with_it)`: what is there now, and what is to be.
  template <class Read>
  auto turn(bool is_anew, Read read) const {
    using Reading = decltype(read(true));
    return Turn<Reading>{is_anew ? Reading() : read(!redo_), read(redo_)};
  }

  Change change_at(const Path& place, bool is_anew) {
    Change change{place, {}, {}, {}, {}, {}, {}};
    if (place.type() == Type::bounded_counter) {
      const auto values = turn(is_anew, [&](bool with) { return told_.bounded(place, with); });
      if (values.from != values.to) {
        change.bounded = values;
      } else {
        change.kept.push_back("requests and transfers of escrow rights are not reverted");
      }
      return change;
    }
    if (place.type() == Type::counter) {
      const auto sums = turn(is_anew, [&](bool with) { return told_.counted(place, with); });
      if (sums.from.sum != sums.to.sum || sums.from.score != sums.to.score ||
          sums.from.is_there != sums.to.is_there) {
        change.counted = sums;
      } else if (told_.others_wrote(place, {Kind::reset, Kind::remove_below})) {
        change.kept.push_back("the counter has since been reset");
      }
      return change;
    }
    auto entries = turn(is_anew, [&](bool with) { return told_.entries(place, with); });
    if (!are_same(entries.from, entries.to)) {
      change.entries = std::move(entries);
    } else if (told_.wrote(place, {Kind::put}) && (place.type() != Type::list || entries.to.empty())) {
      change.kept.push_back("it has since been overwritten or removed");
    } else if (!entries.to.empty() && !is_sequence(place.type()) && told_.was_there(place)) {
      change.kept.push_back("it has since been rewritten");
    }
    if (is_sequence(place.type())) find_elements(place, is_anew, change);
    return change;
  }

  void find_elements(const Path& place, bool is_anew, Change& change) {
    const Told::Done own = told_.done_by_it(place);
    const Told::Done others = told_.done_by_others(place);
    bool is_built_upon = false;
    bool is_moved_since = false;
    Elements coming;
    bool any = false;
    for (Element& element : told_.elements(place)) {
      const Dot first = element.first;
      const bool is_left = !others.removed.has(first);
      const bool with = is_left && !own.removed.has(first) && told_.is_inserted(place, first, true);
      const bool without = is_left && told_.is_inserted(place, first, false);
      const bool from = !is_anew && (redo_ ? without : with);
      const bool to = redo_ ? with : without;
      Item item{std::move(element), to && !from, from && !to, false, false};
      const Path below = place.child(Type::map, element_key(first));
      const bool has_map = place.type() == Type::list && !told_.known_below(below).empty();
      item.is_container = has_map && item.element.value.is_null();
      if (item.comes) coming.add(first);
      if (has_map && item.comes) coming_.insert(below);
      if (has_map && item.goes) going_.insert(below);
      is_built_upon |= with && without && own.inserted.has(first);
      if (from && to && own.moved.has(first)) {
        item.moves = !others.moved.has(first);
        is_moved_since |= !item.moves;
      }
      any |= item.comes || item.goes || item.moves;
      change.elements.push_back(std::move(item));
    }
    if (!any) change.elements.clear();
    coming.sort();
    if (is_built_upon) change.kept.push_back("later writes changed the inserted content");
    if (is_moved_since) change.kept.push_back("a later write moved an element");
    if (place.type() == Type::text) change.looks = looks(told_, place, coming, redo_);
  }

  const Told& told_;
  const bool redo_;
  std::set<Path> coming_;  // maps in lists
  std::set<Path> going_;
};

}  // namespace

Changes::Changes(const Event& event, Past& past, bool redo)
    : told(event, past, redo), all(Finder(told, redo).find()) {}

}  // namespace rejoin::reverting
