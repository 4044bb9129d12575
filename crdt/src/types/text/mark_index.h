// Where the marks of a text begin, kept from one edit to the next: marking, and removing what is
// marked, costs O(log marks) and the marks that are concerned.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/types/cursor.h"
#include "store/store.h"

namespace rejoin {

inline const TextSequence* text_of(const Store* store, NodeIndex index) {
  if (index == no_node || !store->tree.node(index).extra) return nullptr;
  return store->tree.node(index).extra->text.get();
}

// An end of a mark.
struct MarkBound {
  std::size_t order;  // between and at elements, removed ones included
  std::size_t index;  // of live ones
  bool sticks_left = false;
  // It sticks to a removed element on its left. An insertion at `index` is placed before removed
  // elements, and so lands on the wrong side of this end.
  bool is_stranded = false;
};
// Nothing where its element is not here.
std::optional<MarkBound> bound_of(const Store& store, const TextSequence& text,
                                  const Cursor& cursor);

// Elements of a text never change their order, so marks that are in order once stay so.
class MarkIndex : public Memo {
 public:
  // Up to date. Null where an end of a mark is not here, which comes from no honest writer. Within
  // a transaction.
  static const MarkIndex* of(Store& store, NodeIndex text);

  // The cells of marks that cover nothing, where something was removed at the index `at` alone
  // since the last time; and of all that others left so.
  std::vector<NodeIndex> empty(std::size_t at) const;
  // Of a name, those between two ends.
  std::vector<NodeIndex> within(const std::string& name, const MarkBound& begin,
                                const MarkBound& end) const;
  // Whether a mark has a stranded end at this index.
  bool has_stranded_end(std::size_t at) const;
  // The latest time of a mark of that name.
  std::optional<std::uint64_t> latest(const std::string& name) const;

 private:
  struct Placed {
    NodeIndex cell;
    Cursor begin;
    Cursor end;
    std::uint64_t time;  // the latest of its entries
  };
  // What begins at an index, or at a place in the order, or behind it.
  struct AtIndex {
    std::size_t index;
  };
  struct AtOrder {
    std::size_t order;
  };
  struct ByBound {
    using is_transparent = void;
    const MarkIndex* index;
    Cursor Placed::*end = &Placed::begin;
    bool operator()(const Placed* a, const Placed* b) const;
    bool operator()(const Placed* a, AtIndex b) const;
    bool operator()(const Placed* a, AtOrder b) const;
  };
  using Marks = std::set<const Placed*, ByBound>;
  struct Named {
    Marks marks;
    std::multiset<std::uint64_t> times;
  };

  void update(Store& store, NodeIndex text);
  void read(const Value& key);
  MarkBound bound(const Cursor& cursor) const { return *bound_of(*store_, *text_, cursor); }
  bool covers_nothing(const Placed& mark) const {
    return bound(mark.begin).index >= bound(mark.end).index;
  }

  const Store* store_ = nullptr;
  NodeIndex at_ = no_node;
  const TextSequence* text_ = nullptr;
  std::map<Value, Placed> by_key_;
  Marks all_{ByBound{this}};
  Marks by_end_{ByBound{this, &Placed::end}};
  std::map<std::string, Named> by_name_;
  std::vector<NodeIndex> empty_;  // among those that changed
  bool has_unplaced_ = false;
};

}  // namespace rejoin
