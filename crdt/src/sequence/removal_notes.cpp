#include "sequence/removal_notes.h"

#include <algorithm>
#include <bit>
#include <iterator>

namespace rejoin {

bool extend(SequenceRemoval& last, const SequenceRemoval& next) {
  if (last.by + last.count != next.by || last.target.replica != next.target.replica) return false;
  const bool up = (last.count == 1 || !last.descending) && (next.count == 1 || !next.descending) &&
                  last.target.sequence + last.count == next.target.sequence;
  const bool down = (last.count == 1 || last.descending) && (next.count == 1 || next.descending) &&
                    last.target.sequence == next.target.sequence + last.count;
  if (!up && !down) return false;
  last.descending = down;
  last.count += next.count;
  return true;
}

bool meet(const ElementRanges& ranges, ElementId first, Sequence last) {
  const auto after =
      std::upper_bound(ranges.begin(), ranges.end(), ElementId{first.replica, last},
                       [](ElementId id, const auto& range) { return id < range.first; });
  if (after == ranges.begin()) return false;
  const auto& [id, count] = *std::prev(after);
  return id.replica == first.replica && id.sequence + count > first.sequence;
}

void unite(std::vector<ElementRange>& ranges) {
  std::ranges::sort(ranges, {}, &ElementRange::id);
  std::size_t count = 0;
  for (const ElementRange& range : ranges) {
    if (count == 0 || ranges[count - 1].end() < range.id) {
      ranges[count++] = range;
    } else if (ElementRange& last = ranges[count - 1]; last.end() < range.end()) {
      last.count = range.end().sequence - last.id.sequence;
    }
  }
  ranges.resize(count);
}

ElementRanges without(const ElementRanges& ranges, std::vector<ElementRange> excluded) {
  unite(excluded);
  ElementRanges rest;
  for (auto [id, count] : ranges) {
    const ElementId end = id.plus(count);
    auto next = std::ranges::upper_bound(excluded, id, {}, &ElementRange::end);
    for (; next != excluded.end() && next->id < end; ++next) {
      if (id < next->id) rest.emplace_back(id, next->id.sequence - id.sequence);
      id = next->end();
    }
    if (id < end) rest.emplace_back(id, end.sequence - id.sequence);
  }
  return rest;
}

std::uint64_t count_removed(const SequenceRemovals& removals) {
  std::uint64_t count = 0;
  for (const auto& [replica, removal] : removals) count += removal.count;
  return count;
}

RemovalNotes::RemovalsOf& RemovalNotes::find_or_add(std::uint32_t replica) {
  const auto it = std::ranges::find(removals_, replica, &RemovalsOf::replica);
  return it != removals_.end() ? *it : removals_.emplace_back(RemovalsOf{replica, {}, {}});
}

void RemovalNotes::note(std::uint32_t replica, const SequenceRemoval& removal) {
  std::vector<SequenceRemoval>& removals = find_or_add(replica).removals;
  if (removals.empty() || removals.back().by < removal.by) {
    if (!removals.empty() && extend(removals.back(), removal)) return;
    removals.push_back(removal);
    return;
  }
  removals.insert(std::lower_bound(removals.begin(), removals.end(), removal.by,
                                   [](const SequenceRemoval& r, Sequence by) { return r.by < by; }),
                  removal);
}

void RemovalNotes::note_all(SequenceRemovals removals) {
  std::ranges::sort(removals, {}, [](const auto& of) { return std::pair(of.first, of.second.by); });
  for (auto next = removals.begin(); next != removals.end();) {
    const std::uint32_t replica = next->first;
    std::vector<SequenceRemoval>& known = find_or_add(replica).removals;
    const auto before = std::ssize(known);
    for (; next != removals.end() && next->first == replica; ++next) known.push_back(next->second);
    std::ranges::inplace_merge(known, known.begin() + before, {}, &SequenceRemoval::by);
  }
}

void RemovalNotes::for_each(
    FunctionRef<void(std::uint32_t replica, const SequenceRemoval&)> visit) const {
  for (const RemovalsOf& of : removals_) {
    for (const SequenceRemoval& removal : of.removals) visit(of.replica, removal);
  }
}

void RemovalNotes::clear_removals() {
  for (RemovalsOf& of : removals_) of.removals = std::vector<SequenceRemoval>();
  std::erase_if(removals_, [](const RemovalsOf& of) { return of.pins.empty(); });
}

void RemovalNotes::pin(const ElementPin& added) {
  std::vector<ElementPin>& pins = find_or_add(added.remover).pins;
  for (auto it = pins.rbegin(); it != pins.rend() && it->by == added.by; ++it) {
    auto& [first, count] = it->range;
    if (first.replica != added.range.id.replica) continue;
    const ElementId end = std::max(first.plus(count), added.range.id.plus(added.range.count));
    first = std::min(first, added.range.id);
    count = end.sequence - first.sequence;
    return;
  }
  pins.push_back(added);
}

// The intervals of dots are aligned, so that repeated calls do not keep postponing a pin's end.
void RemovalNotes::coarsen_pins() {
  constexpr std::size_t intervals = 16;
  for (RemovalsOf& of : removals_) {
    if (of.pins.size() <= 2 * intervals) continue;
    std::vector<ElementPin> pins = std::exchange(of.pins, {});
    std::ranges::stable_sort(pins, {}, &ElementPin::by);
    const Sequence length = std::bit_ceil((pins.back().by - pins.front().by) / intervals + 1);
    for (std::size_t i = pins.size() - 1; i-- > 0;) {
      if (pins[i].by / length == pins[i + 1].by / length) pins[i].by = pins[i + 1].by;
    }
    for (const ElementPin& merged : pins) pin(merged);
  }
}

std::vector<ElementPin> RemovalNotes::pins() const {
  std::vector<ElementPin> all;
  for (const RemovalsOf& of : removals_) all.insert(all.end(), of.pins.begin(), of.pins.end());
  return all;
}

void RemovalNotes::forget_from(std::uint32_t replica, Sequence by) {
  for (RemovalsOf& of : removals_) {
    if (of.replica != replica) continue;
    while (!of.pins.empty() && of.pins.back().by >= by) of.pins.pop_back();
    while (!of.removals.empty() && of.removals.back().by >= by) of.removals.pop_back();
    if (of.removals.empty()) return;
    SequenceRemoval& last = of.removals.back();
    last.count = std::min(last.count, by - last.by);
    last.descending &= last.count > 1;
  }
}

void RemovalNotes::for_each_since(
    const std::vector<Sequence>& base,
    FunctionRef<void(std::uint32_t replica, const SequenceRemoval& removal)> visit) const {
  for (const RemovalsOf& of : removals_) {
    const Sequence known = base[of.replica];
    auto it = std::upper_bound(of.removals.begin(), of.removals.end(), known,
                               [](Sequence s, const SequenceRemoval& r) { return s < r.by; });
    if (it != of.removals.begin() && std::prev(it)->by + std::prev(it)->count > known + 1) {
      visit(of.replica, std::prev(it)->without_first(known + 1 - std::prev(it)->by));
    }
    for (; it != of.removals.end(); ++it) visit(of.replica, *it);
  }
}

ElementRanges RemovalNotes::elements() const {
  ElementRanges unstable;
  for (const RemovalsOf& of : removals_) {
    for (const SequenceRemoval& removal : of.removals) {
      unstable.push_back({removal.first(), removal.count});
    }
    for (const ElementPin& pin : of.pins) unstable.emplace_back(pin.range.id, pin.range.count);
  }
  std::sort(unstable.begin(), unstable.end());
  // Ranges may overlap where two removed the same: up to where any so far reaches.
  for (std::size_t i = 1; i < unstable.size(); ++i) {
    auto& [id, count] = unstable[i];
    const auto& [earlier, length] = unstable[i - 1];
    if (earlier.replica != id.replica) continue;
    const Sequence end = std::max(id.sequence + count, earlier.sequence + length);
    count = end - id.sequence;
  }
  return unstable;
}

RemovalNotes::Pruned RemovalNotes::prune(const std::vector<Sequence>& stable) {
  Pruned pruned;
  for (RemovalsOf& of : removals_) {
    const Sequence known = stable[of.replica];
    pruned.changed |= std::erase_if(of.removals, [&](const SequenceRemoval& removal) {
                        return removal.by + (removal.count - 1) <= known;
                      }) > 0;
    pruned.changed |= std::erase_if(of.pins, [&](const auto& pin) { return pin.by <= known; }) > 0;
    // Pins alone are left to Pruner::forget_elements(), which runs far less often.
    pruned.pending |= !of.removals.empty();
  }
  std::erase_if(removals_, [](const auto& of) { return of.removals.empty() && of.pins.empty(); });
  return pruned;
}

}  // namespace rejoin
