// A document as the data types see it: its state, which is loaded on demand and changed by local
// writes. docs/internals/kernel.md explains the design and what it was chosen against.
#pragma once

#include <memory>
#include <nlohmann/json_fwd.hpp>

#include "paging/garbage_sweep.h"
#include "paging/pager.h"
#include "state/state.h"
#include "store/overruled.h"
#include "writes/local_writes.h"

namespace rejoin {

class Store : public State {
 public:
  // Resolving a conflict reads or removes whole values of any type, so the Document supplies that
  // from the layers above. Neither is called where nothing conflicts or is replaced.
  struct Resolvers {
    void (*displace_others)(Store&, NodeIndex, WriteIntent);         // types/replacement.h
    nlohmann::json (*element_json)(Store&, NodeIndex, std::size_t);  // json/excerpting.h
  };

  Store(ReplicaId self, Resolvers given) : State(self), resolvers(given) {}

  const Resolvers resolvers;
  std::unique_ptr<Pager> pager;  // null unless the document is paged
  GarbageSweep garbage;          // of a paged document
  // How this replica changes it.
  LocalWrites writes{*this, pager, [this](NodeIndex cell, WriteIntent intent) {
                       resolvers.displace_others(*this, cell, intent);
                     }};
  OverruledCache overruled;

  bool has_evicted() const { return pager && pager->has_evicted(); }
  // For a read that must not see another reader's loads halfway (Pager::exclude_readers()).
  void exclude_readers() const {
    if (has_evicted()) pager->exclude_readers();
  }
};

// Base of those who do one kind of work on a document: what they have at hand.
class StoreWorker {
 public:
  explicit StoreWorker(Store& store)
      : store_(store), tree_(store.tree), writers_(store.writers), cells_(store.cells) {}

 protected:
  Store& store_;
  NodeTree& tree_;
  Writers& writers_;
  Cells& cells_;
};

}  // namespace rejoin
