// Last writer wins, among entries written concurrently.
#pragma once

#include <algorithm>

#include "cells/cell.h"
#include "writers/writers.h"

namespace rejoin {

// Whether `a` reads below `b`: by hybrid time, then replica id, then sequence.
inline bool is_earlier(const Writers& writers, const Entry& a, const Entry& b) {
  if (a.time != b.time) return a.time < b.time;
  if (a.replica != b.replica) {
    return writers.less(a.replica, b.replica);
  }
  return a.sequence < b.sequence;
}

// Null where there is none.
inline const Entry* latest(const Writers& writers, const Entries& entries) {
  const auto best =
      std::max_element(entries.begin(), entries.end(),
                       [&](const Entry& a, const Entry& b) { return is_earlier(writers, a, b); });
  return best == entries.end() ? nullptr : &*best;
}

}  // namespace rejoin
