// What lists and logs share: elements that are values.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "rejoin/crdt/limits.h"
#include "store/store.h"
#include "types/check.h"

namespace rejoin {

// Null where nothing was inserted yet.
inline const ListSequence* elements_of(const Store* store, NodeIndex index) {
  if (index == no_node || !store->tree.node(index).extra) return nullptr;
  return store->tree.node(index).extra->list.get();
}

inline std::vector<Value> values_of(const ListSequence* elements) {
  std::vector<Value> out;
  if (elements == nullptr) return out;
  out.reserve(elements->live_count());
  elements->for_each_live(0, elements->live_count(), [&](const ListSequence::Piece& piece) {
    out.insert(out.end(), piece.content.begin(), piece.content.end());
  });
  return out;
}

// The content of an element of a list or log; null when it does not live, or is seen elsewhere.
inline const Value* live_element(const Store& store, NodeIndex index, ElementId element) {
  const ListSequence* elements = elements_of(&store, index);
  return elements == nullptr ? nullptr : elements->value_at(element);
}

// Calls visit(element, value) for the live elements of a list or log that a memo of it lacks.
template <class Visit>
void for_each_new_element(const Store& store, NodeIndex index, std::vector<Sequence>& seen,
                          Visit visit) {
  seen.resize(store.writers.size(), 0);
  std::vector<Sequence> last = seen;
  if (const ListSequence* elements = elements_of(&store, index)) {
    elements->for_each_piece_since(seen, [&](const ListSequence::Piece& piece) {
      Sequence& known = last[piece.id.replica];
      known = std::max(known, piece.id.sequence + (piece.count - 1));
      for (std::size_t i = 0; piece.live && i < piece.content.size(); ++i) {
        visit(piece.id.plus(i), piece.content[i]);
      }
    });
  }
  seen = std::move(last);
}

// As check_value, for each; and that they fit into the transaction.
inline Status check_values(const std::vector<Value>& values, const Store& store, NodeIndex at) {
  for (const Value& value : values) {
    Status valid = check_value(value, limits::value_bytes_max, store, at);
    if (!valid.ok()) return valid;
  }
  return store.writes.check_room(at, values);
}

}  // namespace rejoin
