// What the operations of a request need from other nodes.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "rejoin/crdt/path.h"
#include "rejoin/crdt/types/bounded_counter.h"
#include "rejoin/node/counter_path.h"

namespace rejoin::node {

struct Coordination {
  bool may_run_exclusive = true;  // this node owns the space, or local rules apply

  bool is_exclusive = false;
  struct Shortage {
    Path counter;
    std::int64_t amount = 0;
  };
  std::optional<Shortage> shortage = {};  // of escrow rights, for which an operation has failed
  std::vector<std::pair<Path, std::int64_t>> taken = {};

  // Before anything whose result depends on being first. An error means that the request must wait.
  Status begin_exclusive() {
    is_exclusive = true;
    return may_run_exclusive ? Status() : make_error(ErrorCode::busy, "it needs the ownership");
  }
  // Earlier operations may have taken from the counter too, and are undone.
  void note_take(const BoundedCounterView& counter, std::int64_t amount, bool has_succeeded) {
    Path path = counter.path();
    if (has_succeeded) return taken.push_back({std::move(path), amount});
    if (counter.rights_here() >= amount || !check_counter_path(path)) return;
    for (const auto& [other, earlier] : taken) {
      if (other == path && __builtin_add_overflow(amount, earlier, &amount)) return;
    }
    shortage = {std::move(path), amount};
  }
};

}  // namespace rejoin::node
