#include "types/remove_cells.h"

#include "rejoin/crdt/types/counter.h"

namespace rejoin {

Status remove_cells(Store& store, NodeIndex index) {
  store.writes.settle();
  if (index == no_node || store.tree.node(index).live == 0) return {};
  if (Status fits = store.writes.check_writable(index); !fits) return fits;
  const Type type = store.tree.node(index).type;
  if (is_container(type)) {
    store.writes.remove_subtree(index, false);
  } else if (is_counter(type)) {
    const Expiries::Suspension as_held(store.expiries);
    return CounterRef(&store, store.tree.ref(index)).reset();
  } else {
    store.writes.remove_entries(index);
  }
  return {};
}

}  // namespace rejoin
