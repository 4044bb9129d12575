// Goes through the items of some subtrees in key order, a few at a time.
#pragma once

#include <cstddef>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include "search/index/items.h"

namespace rejoin::node::search {

// States that the items in a range of keys are exactly these.
struct Span {
  Range keys;
  std::vector<ItemCopy> items = {};
};

// The document may change between calls. Whatever changes must be walked again later.
class Walk {
 public:
  // `page` is the number of names that it keeps of each map.
  Walk(const Layout& layout, std::set<std::string> subtrees, std::size_t page)
      : layout_(layout), subtrees_(std::move(subtrees)), page_(page) {}

  bool is_done() const { return levels_.empty() && subtrees_.empty(); }
  // Appends the next spans. Throws LoadError.
  void advance(const Space& space, std::deque<Span>& spans);

 private:
  struct Level {
    Place place;
    std::deque<std::string> names = {};  // of the children that are next
    std::string from = {};               // where the next page begins
    bool has_more = true;
  };

  std::vector<Path> next_paths() const;
  std::size_t step(const Document& document, std::deque<Span>& spans);
  void list_children(const Document& document, Level& level) const;
  std::size_t cover(const Place& place, std::vector<ItemCopy> items, std::deque<Span>& spans);

  const Layout& layout_;
  std::set<std::string> subtrees_;  // by key
  const std::size_t page_;
  std::vector<Level> levels_;
  std::string covered_;  // the end of the last span
};

}  // namespace rejoin::node::search
