#include "document/pruner.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "cells/mark_codec.h"
#include "index/index_cells.h"
#include "rejoin/crdt/assert.h"

namespace rejoin {

std::size_t Pruner::prune(const Clock& stable, const Clock& early, const Clock& elements) {
  REJOIN_ASSERT(!store_.undo.is_open());
  const std::vector<Sequence> all_have = writers_.dense_with_retired(stable);
  const std::vector<Sequence> known = writers_.dense_with_retired(early);
  const std::vector<Sequence> of_elements = writers_.dense_with_retired(elements);
  const auto is_stable = [&](LocalDot d) { return d.sequence <= all_have[d.replica]; };
  const std::size_t before = cells_.touch_count() + cells_.removals().size();
  bool any = false;
  bool elements_changed = false;
  cells_.for_each_awaiting_prune([&](NodeIndex index) {
    Node& n = tree_.node(index);
    bool changed = false;
    bool pending = false;
    if (n.extra) {
      // Where a removal has a say in what comes later, it stays until nothing can come.
      const auto& enough = is_counter(n.type) || tree_.removal_wins(n) ? all_have : known;
      changed = cells_.drop_touches(
          index, [&](LocalDot touch) { return touch.sequence <= enough[touch.replica]; });
      pending = !n.extra->touches.empty();
    }
    if (auto* counters = std::get_if<CounterEntries>(&n.cell)) {
      // A part that a reset took away whole is remembered only as long as the reset is. An
      // increment takes the place of its writer's touch, so it stands for a reset before it.
      const bool resets_stable =
          !pending && std::all_of(counters->begin(), counters->end(), [&](const CounterEntry& e) {
            return is_stable({e.replica, e.sequence}) && is_stable({e.replica, e.base_sequence});
          });
      for (std::size_t i = counters->size(); i-- > 0;) {
        const CounterEntry& e = (*counters)[i];
        if (e.live()) continue;
        if (!resets_stable) {
          pending = true;
          continue;
        }
        ++writers_[e.replica].stale;
        counters->erase(counters->begin() + static_cast<std::ptrdiff_t>(i));
        changed = true;
      }
    } else if (n.type == Type::element && tree_.removal_wins(n)) {
      Entries& entries = std::get<Entries>(n.cell);
      const bool out = std::any_of(entries.begin(), entries.end(),
                                   [](const Entry& e) { return !e.value.as_bool(); });
      if (out && std::all_of(entries.begin(), entries.end(),
                             [&](const Entry& e) { return is_stable(e.dot()); })) {
        for (const Entry& e : entries) {
          ++writers_[e.replica].stale;
          writers_.floors.forgotten.advance(writers_.to_dot(e.dot()));
        }
        entries.clear();
        changed = true;
      } else {
        pending |= out;
      }
    }
    with_existing_sequence(n, [&](auto& sequence) {
      const auto pruned = sequence.prune(of_elements);
      changed |= pruned.changed;
      elements_changed |= pruned.changed;
      pending |= pruned.pending;
    });
    if (changed) {
      any = true;
      cells_.mark_dirty(index);
      tree_.doom(index);
      // A removed mark releases the elements at its ends.
      if (n.type == Type::element && tree_.parent_type(n) == Type::text) postpone(n.parent);
    }
    return pending;
  });
  for (auto it = cells_.removals().end(); it != cells_.removals().begin();) {
    const auto& [number, removal] = *--it;
    if (removal.dot.sequence > known[removal.dot.replica]) continue;
    cells_.forget_removal((it++)->first);
    any = true;
  }
  if (any) writers_.raise_floor(early);
  if (elements_changed) writers_.raise_element_floor(elements);
  cells_.sweep();
  // A write compacts only the index of its own id, and an id stops writing at each restart.
  store_.written.compact_all_stale();
  return before - cells_.touch_count() - cells_.removals().size();
}

// The sequence may have left the garbage queue. A checkpoint queues it again before it is evicted.
void Pruner::postpone(NodeIndex sequence) {
  if (!store_.pager || tree_.node(sequence).dirty) return;
  cells_.remember_for_settling(sequence);
  if (has_garbage(tree_.node(sequence))) cells_.mark_dirty(sequence);
}

std::vector<ElementId> Pruner::named_by_marks(NodeIndex text) const {
  std::vector<ElementId> named;
  tree_.for_each_child(text, [&](NodeIndex mark) {
    if (!tree_.is_live(tree_.node(mark))) return;
    const std::optional<MarkKey> key = decode_mark_key(tree_.node(mark).key.as_bytes());
    for (const Cursor& end : {key->begin, key->end}) {
      if (end.element.sequence != 0) named.push_back(writers_.to_element(end.element));
    }
  });
  return named;
}

std::uint64_t Pruner::forget_elements(const Clock& stable, std::size_t removed_min) {
  REJOIN_ASSERT(!store_.undo.is_open());
  // Of removals that were forgotten before all had them nothing tells any more that they are not
  // stable.
  if (!stable.includes(writers_.floors.elements)) {
    cells_.for_each_awaiting_settling([&](NodeIndex index) {
      postpone(index);
      return true;
    });
    return 0;
  }
  const std::vector<Sequence> clock = writers_.dense_with_retired(stable);
  // The removal of a subtree may not be stable. If an earlier release applied it, it has no pins.
  const auto removal_is_stable = [&](NodeIndex index) {
    for (NodeIndex i = index; i != no_node; i = tree_.node(i).parent) {
      if (!tree_.node(i).extra) continue;
      const bool unstable =
          std::ranges::any_of(tree_.node(i).extra->removals, [&](std::uint64_t number) {
            const LocalDot dot = cells_.removals().at(number).dot;
            return dot.sequence > clock[dot.replica];
          });
      if (unstable) return false;
    }
    return true;
  };
  std::uint64_t gone = 0;
  bool any = false;
  cells_.for_each_awaiting_settling([&](NodeIndex index) {
    Node& n = tree_.node(index);
    bool pending = false;
    with_existing_sequence(n, [&](auto& sequence) {
      pending = !removal_is_stable(index);
      if (pending) return postpone(index);
      // prune() no longer visits a sequence that has only pins.
      if (!n.awaits_prune && sequence.removals().prune(clock).changed) {
        any = true;  // a segment can have brought removals, which deltas now lack
        cells_.mark_dirty(index);
      }
      if (sequence.total_count() - sequence.live_count() < removed_min) {
        pending = !sequence.removals().empty();
        return;
      }
      using Kept = typename std::remove_cvref_t<decltype(sequence)>::Kept;
      std::vector<ElementId> named =
          n.type == Type::text ? named_by_marks(index) : std::vector<ElementId>();
      const Kept kept = n.type == Type::log ? Kept::last : Kept::first;
      const auto forgotten = sequence.forget_elements(clock, kept, std::move(named));
      pending = forgotten.pending || n.awaits_prune;
      any = any || forgotten.elements > 0 || forgotten.origins;
      // Evicted segments rely on what their neighbours have settled.
      if (forgotten.origins && sequence.loader() != nullptr) cells_.mark_dirty(index);
      if (forgotten.elements == 0) return;
      if (n.type == Type::text) store_.memos.begin_anew(index);
      gone += forgotten.elements;
      cells_.mark_dirty(index);
      tree_.doom(index);
    });
    return pending;
  });
  if (any) writers_.raise_element_floor(stable);
  cells_.sweep();
  return gone;
}

}  // namespace rejoin
