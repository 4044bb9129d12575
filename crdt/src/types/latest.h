// Last writer wins, among entries written concurrently.
#pragma once

#include <algorithm>

#include "store/store.h"

namespace rejoin {

// Whether `a` reads below `b`: by hybrid time, then replica id, then sequence.
inline bool is_earlier(const Store& store, const Entry& a, const Entry& b) {
  if (a.time != b.time) return a.time < b.time;
  if (a.replica != b.replica) {
    return store.writers.less(a.replica, b.replica);
  }
  return a.sequence < b.sequence;
}

// Null where there is none.
inline const Entry* latest(const Store& store, const Entries& entries) {
  const auto best =
      std::max_element(entries.begin(), entries.end(),
                       [&](const Entry& a, const Entry& b) { return is_earlier(store, a, b); });
  return best == entries.end() ? nullptr : &*best;
}

// The register must have a value.
inline const Value& register_value(const Store& store, NodeIndex cell) {
  return latest(store, std::get<Entries>(store.tree.node(cell).cell))->value;
}

}  // namespace rejoin
