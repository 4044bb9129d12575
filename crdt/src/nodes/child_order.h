// Lists the resident children of maps in name order.
//
// The tree does not keep children sorted, so finding a page takes a pass over all of them. For a
// large map, that pass sorts a window of many pages, which is cached for the following ones.
#pragma once

#include <cstddef>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "nodes/node_pool.h"

namespace rejoin {

class ChildOrder {
 public:
  explicit ChildOrder(const NodePool& pool) : pool_(pool) {}

  // The first `count` children, by name and type, whose names begin with `prefix` and are not less
  // than `from`. Includes tombstones. Readers may call it concurrently.
  std::vector<NodeIndex> page(NodeIndex map, std::string_view prefix, std::string_view from,
                              std::size_t count) const;

  // Call it after a node is linked, and before it is unlinked, with exclusive access to the tree.
  void note_change(NodeIndex child) {
    if (!windows_.empty()) update_windows(child);
  }

 private:
  using Key = std::pair<std::string_view, Type>;

  struct Window {
    NodeIndex map = no_node;
    std::string prefix;
    std::string from;
    std::optional<std::pair<std::string, Type>> end{};  // exclusive
    std::vector<NodeIndex> children{};                  // all that it covers, sorted
    std::size_t updates = 0;

    bool covers(const Key& key) const;
  };

  Key key_of(NodeIndex child) const { return {pool_[child].key.contents(), pool_[child].type}; }
  std::optional<std::vector<NodeIndex>> cached_page(NodeIndex map, std::string_view prefix,
                                                    std::string_view from, std::size_t count) const;
  // Returns the number of children that it visited.
  std::size_t fill(Window& window, std::size_t capacity) const;
  std::vector<NodeIndex>::const_iterator lower_bound(const Window& window, const Key& key) const;
  void update_windows(NodeIndex child);

  const NodePool& pool_;
  mutable std::vector<Window> windows_;  // the oldest first
  mutable std::mutex readers_;
};

}  // namespace rejoin
