// Loads the segments that a peer's insertions need, so that making them cannot fail halfway.
#pragma once

#include <cstddef>
#include <map>
#include <optional>

#include "nodes/node.h"

namespace rejoin {

// The place of an element among those that are here does not depend on the other new elements. So
// each insertion is tried out alone, and a new origin is represented by its place.
class Rehearsal {
 public:
  // For the insertions into one sequence, each after its origins. Throws LoadError.
  void insert(const Node& node, const SequenceContext& context, ElementRange ids, ElementId left,
              ElementId right);

 private:
  struct Landing {
    std::uint64_t count;
    std::size_t before;  // elements that were here
  };
  std::optional<std::size_t> landing_of(ElementId id) const;

  std::map<ElementId, Landing> landings_;
};

}  // namespace rejoin
