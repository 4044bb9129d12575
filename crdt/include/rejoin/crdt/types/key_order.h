// Access by rank to the elements of a set or the names in a map, without sorting them each time.
#pragma once

#include <cstddef>
#include <vector>

#include "rejoin/crdt/types/map.h"

namespace rejoin {

// The order and the costs are those of a sorted set whose scores are all equal (sorted_set.h). Of a
// map, it lists the children of one type, including those with a TTL of their own that has passed.
// It is valid for as long as the view is, and reflects the writes of an open transaction.
class KeyOrder {
 public:
  explicit KeyOrder(const SetView& set) : view_(set), child_type_(Type::element) {}
  KeyOrder(const MapView& map, Type child_type) : view_(map), child_type_(child_type) {}

  std::size_t size() const;
  // The number of keys that are ordered before `key`.
  std::size_t lower_bound(const Value& key) const;
  // The keys with ranks in [first, last), as far as they exist.
  std::vector<Value> range(std::size_t first, std::size_t last) const;

 private:
  View view_;
  Type child_type_;
};

}  // namespace rejoin
