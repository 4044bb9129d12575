// Which elements of a sequence were removed, and by which writes, as long as somebody may not know.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "values/function_ref.h"
#include "writers/element_id.h"

namespace rejoin {

// The removals of consecutive elements, as consecutive dots of one replica: the dot `by` + i
// removed element `target` + i, or `target` - i when descending.
struct SequenceRemoval {
  Sequence by = 0;
  ElementId target;
  std::uint64_t count = 0;
  bool descending = false;
  SequenceRemoval without_first(std::uint64_t n) const {
    const ElementId rest{target.replica, descending ? target.sequence - n : target.sequence + n};
    return {by + n, rest, count - n, descending && count - n > 1};
  }
  // The removals of those of its elements that are among `ids`, which must be a part of them.
  SequenceRemoval of(ElementRange ids) const {
    const ElementId from = descending ? ids.id.plus(ids.count - 1) : ids.id;
    const Sequence skipped =
        descending ? target.sequence - from.sequence : from.sequence - target.sequence;
    return {by + skipped, from, ids.count, descending && ids.count > 1};
  }
  // The first of the elements in ascending order.
  ElementId first() const {
    return descending ? ElementId{target.replica, target.sequence - (count - 1)} : target;
  }
};
// Makes `next` part of `last` where it goes on with it, in either direction: deleting on, or
// backwards, is one removal.
bool extend(SequenceRemoval& last, const SequenceRemoval& next);

// Keeps the removed elements in a range from being collected until a subtree removal is stable.
// Pins are stored, but never sent (docs/internals/sequence.md#subtree-removals).
struct ElementPin {
  std::uint32_t remover = 0;
  Sequence by = 0;
  ElementRange range;
};

// Elements by id, in order; each range counts as far as any before it reaches.
using ElementRanges = std::vector<std::pair<ElementId, std::uint64_t>>;
// Whether any of these has an element from `first` up to a sequence of the same replica.
bool meet(const ElementRanges& ranges, ElementId first, Sequence last);

// Sorts ranges, and joins those that overlap or touch.
void unite(std::vector<ElementRange>& ranges);
ElementRanges without(const ElementRanges& ranges, std::vector<ElementRange> excluded);

// Each with the replica that made it.
using SequenceRemovals = std::vector<std::pair<std::uint32_t, SequenceRemoval>>;
std::uint64_t count_removed(const SequenceRemovals& removals);

class RemovalNotes {
 public:
  bool empty() const { return removals_.empty(); }
  void note(std::uint32_t replica, const SequenceRemoval& removal);
  void note_all(SequenceRemovals removals);  // in any order
  // Consecutive pins of one removal merge into one range for each writer.
  void pin(const ElementPin& added);
  std::vector<ElementPin> pins() const;
  // Bounds the number of pins by merging neighbours, which then last a little longer. It cannot be
  // undone.
  void coarsen_pins();
  // Undoes note() and pin(), of what was removed from the dot `by` on.
  void forget_from(std::uint32_t replica, Sequence by);
  // What was removed beyond `base` (by replica index), a replica after the other, by dot.
  void for_each_since(
      const std::vector<Sequence>& base,
      FunctionRef<void(std::uint32_t replica, const SequenceRemoval& removal)> visit) const;
  void for_each(FunctionRef<void(std::uint32_t replica, const SequenceRemoval&)> visit) const;
  void clear_removals();  // but not the pins
  ElementRanges elements() const;

  // Forgets those that `stable` includes.
  struct Pruned {
    bool changed = false;
    bool pending = false;  // some are left
  };
  Pruned prune(const std::vector<Sequence>& stable);
  // Nothing is here of replicas that are not among these, by number.
  void keep_replicas(const std::vector<bool>& used) {
    std::erase_if(removals_, [&](const RemovalsOf& of) { return !used[of.replica]; });
  }

 private:
  struct RemovalsOf {
    std::uint32_t replica;
    std::vector<SequenceRemoval> removals;  // by dot
    std::vector<ElementPin> pins;
  };
  RemovalsOf& find_or_add(std::uint32_t replica);

  std::vector<RemovalsOf> removals_;
};

}  // namespace rejoin
