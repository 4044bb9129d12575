// What edits of a text do to its marks.
#pragma once

#include "store/store.h"

namespace rejoin {

inline bool has_marks(const Store& store, NodeIndex text) {
  return store.tree.node(text).first_child != no_node;
}

// Takes away the marks that cover nothing after a removal at an index, as writes of the open
// transaction.
void drop_empty_marks(Store& store, NodeIndex text, std::size_t at);

// Inserts `count` code points into a text that has marks. They get the marks that they would get if
// nothing had been removed at `at`.
void insert_among_marks(Store& store, NodeIndex text, std::size_t at, std::string_view content,
                        std::size_t count);

// `out_of_range` at a text of `size` code points.
Error beyond_text(const Store& store, NodeIndex text, std::size_t index, std::size_t size);

}  // namespace rejoin
