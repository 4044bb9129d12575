// The elements of a list that concurrent assignments have overruled (types/assignments.h).
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "nodes/node.h"

namespace rejoin {

// Positions count all live elements, and indexes only those that are shown.
struct OverruledElements {
  // An array that has lost to a concurrent one.
  struct Array {
    Dot first;
    HybridTime time;
    std::vector<std::size_t> positions;
  };

  std::vector<std::size_t> positions;  // ascending; of those arrays, and of repeated insertions
  std::vector<Array> arrays;

  bool contains(std::size_t position) const;
  std::size_t position_of(std::size_t index) const;
  std::size_t index_of(std::size_t position) const;
};
using Overruled = std::shared_ptr<const OverruledElements>;

// The results of find_overruled() for one state. Readers may use it concurrently.
struct OverruledCache {
  std::mutex mutex;
  StateHash state;
  std::map<NodeRef, Overruled> lists;
};

}  // namespace rejoin
