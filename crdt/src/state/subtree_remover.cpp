#include "state/subtree_remover.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "formats/cell_codec.h"

namespace rejoin {

std::vector<Sequence> first_removable_writes(const NodeTree& tree, const Writers& writers,
                                             NodeIndex root, bool keep_self) {
  std::vector<Sequence> firsts(writers.size(), 0);
  const auto note = [&](const auto& write) {
    Sequence& first = firsts[write.replica];
    if (first == 0 || write.sequence < first) first = write.sequence;
  };
  const std::function<void(NodeIndex)> visit = [&](NodeIndex index) {
    tree.for_each_child(index, std::cref(visit));
    const Node& node = tree.node(index);
    if (!is_counter(node.type) && (index != root || !keep_self)) {
      std::ranges::for_each(std::get<Entries>(node.cell), note);
    }
    with_existing_sequence(node, [&](const auto& sequence) {
      if (sequence.live_count() == 0) return;
      sequence.for_each_resident_piece([&](const auto& piece) {
        if (is_living_element(piece)) note(piece.id);
      });
      sequence.for_each_stub([&](const SegmentSummary& stub) {
        for (const SegmentSummary::Writes& of : stub.writes) {
          if (of.first_living != 0) note(ElementId{of.replica, of.first_living});
        }
      });
    });
  };
  visit(root);
  return firsts;
}

// The record omits retired ids, so it does not replace their tombstones.
void SubtreeRemover::omit_retired(SubtreeRemoval& removal, const Clock& retired_there,
                                  const Clock& forgotten_there) const {
  for (const auto& [id, sequence] : std::exchange(removal.clock, {})) {
    const bool is_omitted = may_omit(id, writers_.retired(), writers_.floors.forgotten) ||
                            may_omit(id, retired_there, forgotten_there);
    if (!is_omitted || id == writers_.id(removal.dot.replica)) removal.clock.set(id, sequence);
  }
}

void SubtreeRemover::add_record(SubtreeRemoval removal, const Clock& retired_there,
                                const Clock& forgotten_there) {
  omit_retired(removal, retired_there, forgotten_there);
  cells_.add_removal(std::move(removal));
}

void SubtreeRemover::remove(SubtreeRemoval removal, const Clock& retired_there,
                            const Clock& forgotten_there) {
  const std::vector<Sequence> clock = writers_.dense(removal.clock);
  omit_retired(removal, retired_there, forgotten_there);
  std::vector<std::uint64_t> known;
  remove_below(removal.node, removal, clock, known);
  drop_subsumed(removal, std::move(known));
  cells_.mark_changed(removal.node);
  cells_.add_removal(std::move(removal));
}

void SubtreeRemover::pin_for_removals_above(NodeIndex index,
                                            const std::vector<ElementRange>& removed) {
  if (removed.empty()) return;
  for (NodeIndex above = index; above != no_node; above = tree_.node(above).parent) {
    if (!tree_.node(above).extra) continue;
    for (const std::uint64_t number : tree_.node(above).extra->removals) {
      pin(index, cells_.removals().at(number).dot, removed);
    }
  }
}

void SubtreeRemover::pin(NodeIndex index, LocalDot removal,
                         const std::vector<ElementRange>& removed) {
  if (!may_have_pins(tree_.node(index).type)) return;
  cells_.remember_for_prune(index);
  with_existing_sequence(tree_.node(index), [&](auto& sequence) {
    for (const ElementRange& range : removed) {
      sequence.removals().pin({removal.replica, removal.sequence, range});
    }
  });
}

void SubtreeRemover::remove_below(NodeIndex index, const SubtreeRemoval& removal,
                                  const std::vector<Sequence>& clock,
                                  std::vector<std::uint64_t>& known) {
  tree_.for_each_child(index, [&](NodeIndex child) { remove_below(child, removal, clock, known); });
  const auto seen = [&](LocalDot d) { return d.sequence <= clock[d.replica]; };
  Node& n = tree_.node(index);
  const bool this_cell = index != removal.node || !removal.keep_self;
  if (this_cell && !is_counter(n.type)) {
    const Entries& entries = std::get<Entries>(n.cell);
    const bool any =
        std::any_of(entries.begin(), entries.end(), [&](const Entry& e) { return seen(e.dot()); });
    if (any) {
      cells_.save_cell(index);
      Cells::Change change(cells_, index);
      cells_.erase_entries(index, seen);
    }
  }
  // A partial copy must contain the cells that survive, even if it is already past them.
  if (cells_.units() != nullptr && has_content(n)) cells_.mark_dirty(index);
  if (!n.extra) return;
  known.insert(known.end(), n.extra->removals.begin(), n.extra->removals.end());
  with_existing_sequence(n, [&](auto& sequence) {
    if (sequence.live_count() == 0) return;
    cells_.save_cell(index);
    Cells::Change change(cells_, index);
    cells_.remember_for_prune(index);
    std::vector<ElementRange> seen_ones;
    sequence.for_each_resident_piece([&](const auto& piece) {
      const Sequence up_to = clock[piece.id.replica];
      if (!is_living_element(piece) || piece.id.sequence > up_to) return;
      seen_ones.push_back({piece.id, std::min(piece.count, up_to - piece.id.sequence + 1)});
    });
    for (const ElementRange& range : seen_ones)
      cells_.remove_elements(index, range.id, range.count);
    pin(index, removal.dot, seen_ones);
  });
  // Who lacks those removals lacks this one, and this one takes the same entries away; but counters
  // are not taken away by it.
  const auto replaced = [&](LocalDot d) { return removal.clock.includes(writers_.to_dot(d)); };
  if (this_cell && !is_counter(n.type) && std::ranges::any_of(n.extra->touches, replaced)) {
    cells_.save_cell(index);
    cells_.drop_touches(index, replaced);
    cells_.mark_dirty(index);
    tree_.doom(index);
  }
}

void SubtreeRemover::drop_subsumed(const SubtreeRemoval& removal,
                                   std::vector<std::uint64_t> known) {
  std::ranges::sort(known, std::greater());
  for (const std::uint64_t number : known) {
    const auto found = cells_.removals().find(number);
    if (found == cells_.removals().end()) continue;  // gone with the element of a list
    const SubtreeRemoval& old = found->second;
    if (!removal.clock.includes(writers_.to_dot(old.dot))) continue;
    if (old.node == removal.node && removal.keep_self && !old.keep_self) continue;
    if (!removal.clock.includes(old.clock)) continue;
    cells_.forget_removal(number);
  }
}

}  // namespace rejoin
