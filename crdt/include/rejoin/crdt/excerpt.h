// A copy of what is shown of a subtree, quickly taken: who reads a document that others wait for
// takes one, lets go of the document, and makes JSON of the copy.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "rejoin/crdt/document.h"
#include "rejoin/crdt/path.h"
#include "rejoin/crdt/result.h"
#include "rejoin/crdt/value.h"

namespace rejoin {

class Store;

// A value type that needs the document no more; long strings are shared with it.
class Excerpt {
 public:
  // `not_found` when nothing is at the path; the root is always there. O(cells), with next to no
  // work for each; O(nodes log nodes) for a tree.
  static Result<Excerpt> of(const Document& document, const Path& path = {});
  // Of the root, or of a view that exists (asserted); also within a transaction.
  static Excerpt of_view(const View& view);
  // About how much memory its JSON takes. O(cells).
  std::size_t bytes() const;
  // As to_json() of json.h says it.
  nlohmann::json to_json() const;

 private:
  friend class Excerpting;
  // A cell and, behind it, those that belong to it: children of a map, maps in a list, nodes of a
  // tree.
  struct Cell {
    Value key;  // a name; the index in a list
    Type type = Type::map;
    std::uint32_t below = 0;  // how many cells are behind it
    std::size_t first = 0;    // its values
    std::size_t values = 0;
  };
  nlohmann::json json_of(std::size_t cell) const;

  std::vector<Cell> cells_;
  std::vector<Value> values_;
};

}  // namespace rejoin
