// Visiting every string and bytes value of a document, in steps between which it may change.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/document.h"

namespace rejoin {

// Covers all that the document holds, and not only what it shows: overruled concurrent values,
// expired entries, hidden maps, and the names of children. Evicted cells stay evicted.
class ValueScan {
 public:
  using Visitor = std::function<void(std::string_view)>;
  // Returns the path of the cell that is being visited. It is valid only during the visit.
  using CellPath = std::function<Path()>;
  using PathVisitor = std::function<void(std::string_view, const CellPath&)>;

  // Scans `top` and everything below it, except the child of the root with the name `skipped`.
  explicit ValueScan(Path top = {}, std::string skipped = {});

  bool is_done() const { return pending_.empty(); }
  // Visits a few hundred children of one large map. After a LoadError it can be repeated.
  void step(const Document& document, const Visitor& visit);
  void step(const Document& document, const PathVisitor& visit);

 private:
  struct Position {
    Path map;
    std::string from = {};  // the first name that is left
  };
  class Page;

  std::vector<Position> pending_;
  std::string skipped_;
};

}  // namespace rejoin
