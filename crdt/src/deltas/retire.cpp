#include "deltas/retire.h"

#include <cstdint>
#include <string>
#include <vector>

#include "formats/cell_codec.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/codec.h"

namespace rejoin {

bool retire(Store& store, const ReplicaId& id) {
  REJOIN_ASSERT(!store.undo.is_open());
  if (!store.writers.retire(id)) return false;
  free_unused_numbers(store);
  return true;
}

// A number stands in stored cells, too. So it may go to another replica when nothing in memory has
// it and every cell that could have it is written anew.
void free_unused_numbers(Store& store) {
  // Evicted cells may use any number.
  if (!store.writers.has_many_retired() || store.has_evicted()) return;
  std::vector<bool> used(store.writers.size(), false);
  const Numbering use = [&](ReplicaIndex r) -> std::uint64_t {
    used[r] = true;
    return r;
  };
  const auto use_all = [&](const Clock& clock) {
    for (const auto& [id, sequence] : clock) {
      if (const ReplicaIndex r = store.writers.find(id); r != Writers::none) use(r);
    }
  };
  use_all(store.writers.floors.forgotten);
  for (const auto& [number, removal] : store.cells.removals()) {
    use(removal.dot.replica);
    use_all(removal.clock);
  }
  store.tree.for_each([&](NodeIndex index) {
    const Node& node = store.tree.node(index);
    std::string bytes;
    Writer out(bytes);
    CellWriters column{out, out, out, out, {}};
    encode_cell(node, store.writers, nullptr, use, column);
    if (is_sequence(node.type)) store.cells.mark_dirty(index);
  });
  store.writers.free_all_but(used);
  if (store.pager) store.pager->note_renumbering();
  store.tree.for_each([&](NodeIndex index) {
    store.memos.begin_anew(index);
    with_existing_sequence(store.tree.node(index),
                           [&](auto& sequence) { sequence.keep_replicas(used); });
  });
}

}  // namespace rejoin
