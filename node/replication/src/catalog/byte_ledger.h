// The bytes that each space holds of some resource, with the spaces in the order of their age.
#pragma once

#include <cstddef>
#include <list>

#include "common/context.h"

namespace rejoin::node {

class ByteLedger {
 public:
  struct Entry {
    std::size_t bytes = 0;
    std::list<SpaceId>::iterator place;  // while it has bytes
  };

  // A space becomes the youngest when it gets its first bytes, or if `is_renewed`.
  void set(SpaceId space, Entry& entry, std::size_t bytes, bool is_renewed = false) {
    if (entry.bytes == 0 && bytes > 0) {
      entry.place = order_.insert(order_.end(), space);
    } else if (entry.bytes > 0 && bytes == 0) {
      order_.erase(entry.place);
    } else if (is_renewed && bytes > 0) {
      order_.splice(order_.end(), order_, entry.place);
    }
    total_ = total_ - entry.bytes + bytes;
    entry.bytes = bytes;
  }

  const std::list<SpaceId>& oldest_first() const { return order_; }
  std::size_t total() const { return total_; }

 private:
  std::list<SpaceId> order_;
  std::size_t total_ = 0;
};

}  // namespace rejoin::node
