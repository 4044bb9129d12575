// Removes a subtree as far as the remover had seen it: at once here, or as an event or a delta
// tells.
#pragma once

#include <cstdint>
#include <vector>

#include "state/state.h"

namespace rejoin {

// Whether the clock of a removal may omit an id, given the retired ids and `Floors::forgotten`.
// Other replicas may still hold forgotten entries, which must be removed together or not at all.
inline bool may_omit(const ReplicaId& id, const Clock& retired, const Clock& forgotten) {
  return retired.get(id) != 0 && forgotten.get(id) == 0;
}

// Whether a piece of a sequence has elements that a removal would take.
inline constexpr auto is_living_element = [](const auto& piece) {
  return (piece.live || piece.away) && !piece.holder;
};

// For each replica number, its first write in a subtree that a removal would take, or 0.
// Loads evicted cells.
std::vector<Sequence> first_removable_writes(const NodeTree& tree, const Writers& writers,
                                             NodeIndex root, bool keep_self);

class SubtreeRemover {
 public:
  explicit SubtreeRemover(State& state)
      : tree_(state.tree), writers_(state.writers), cells_(state.cells) {}

  // The live elements of the subtree must be loaded. The clocks are those of a delta's sender,
  // which may have added ids that the remover never saw.
  void remove(SubtreeRemoval removal, const Clock& retired_there = {},
              const Clock& forgotten_there = {});
  // Only keeps the record. The caller joins every cell of the subtree with the sender's.
  void add_record(SubtreeRemoval removal, const Clock& retired_there, const Clock& forgotten_there);
  // For elements that a delta shows as removed: any removal at or above their sequence may have
  // taken them.
  void pin_for_removals_above(NodeIndex index, const std::vector<ElementRange>& removed);

 private:
  void omit_retired(SubtreeRemoval& removal, const Clock& retired_there,
                    const Clock& forgotten_there) const;
  void pin(NodeIndex index, LocalDot removal, const std::vector<ElementRange>& removed);
  // `known` gets the records of removals at the node and below.
  void remove_below(NodeIndex index, const SubtreeRemoval& removal,
                    const std::vector<Sequence>& clock, std::vector<std::uint64_t>& known);
  void drop_subsumed(const SubtreeRemoval& removal, std::vector<std::uint64_t> known);

  NodeTree& tree_;
  Writers& writers_;
  Cells& cells_;
};

}  // namespace rejoin
