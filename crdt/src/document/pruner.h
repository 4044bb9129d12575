// Lets go of what is remembered for members that lack it, once none does.
#pragma once

#include <cstdint>
#include <vector>

#include "store/store.h"

namespace rejoin {

class Pruner : StoreWorker {
 public:
  using StoreWorker::StoreWorker;

  std::size_t prune(const Clock& stable, const Clock& early, const Clock& elements);
  std::uint64_t forget_elements(const Clock& stable, std::size_t removed_min);

 private:
  void postpone(NodeIndex sequence);
  // Where the marks below a text begin and end.
  std::vector<ElementId> named_by_marks(NodeIndex text) const;
};

}  // namespace rejoin
