#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "document/looks.h"

namespace rejoin {

Status check_invariants(const Store& store) {
  const auto broken = [&](std::string what, NodeIndex index) {
    return Status(
        make_error(ErrorCode::corrupt, std::move(what), store.tree.path_of(index).to_string()));
  };
  StateHash sum;
  std::size_t in_use = 0;
  std::size_t touches = 0;
  std::vector<std::uint32_t> live(store.tree.end(), 0);
  for (NodeIndex index = 0; index < store.tree.end(); ++index) {
    const Node& n = store.tree.node(index);
    if (!n.in_use) continue;
    ++in_use;
    sum += store.cells.cell_hash(n);
    if (store.tree.is_live(n)) {
      for (NodeIndex i = index; i != no_node; i = store.tree.node(i).parent) ++live[i];
    }
    if (index != NodeTree::root) {
      if (store.cells.is_orphan(index))
        return broken("a descendant of a list element outlived the element", index);
      if (store.tree.find_child(n.parent, n.type, n.key) != index)
        return broken("a node cannot be found", index);
      if (is_empty(n)) return broken("an empty node was kept", index);
    }
    const auto indexed = [&](ReplicaIndex r, Sequence s) {
      if (s > store.writers[r].clock) return false;
      if (store.pager && s <= store.pager->unindexed(r)) return true;
      const auto& items = store.writers[r].index;
      const auto range = std::equal_range(
          items.begin(), items.end(), IndexItem{s, {}},
          [](const IndexItem& a, const IndexItem& b) { return a.sequence < b.sequence; });
      // Of a sequence one item says all that was written there until then.
      return std::any_of(
          range.first, is_sequence(n.type) ? items.end() : range.second,
          [&](const IndexItem& item) { return store.tree.resolve(item.node) == index; });
    };
    if (const auto* counters = std::get_if<CounterEntries>(&n.cell)) {
      for (std::size_t i = 0; i < counters->size(); ++i) {
        const CounterEntry& e = (*counters)[i];
        if (!indexed(e.replica, e.sequence))
          return broken("a counter's write is not indexed", index);
        for (std::size_t j = 0; j < i; ++j) {
          if ((*counters)[j].replica == e.replica)
            return broken("a counter has a replica twice", index);
        }
      }
    } else {
      const Entries& entries = std::get<Entries>(n.cell);
      for (std::size_t i = 0; i < entries.size(); ++i) {
        if (!indexed(entries[i].replica, entries[i].sequence)) {
          return broken("a write is not indexed", index);
        }
        for (std::size_t j = 0; j < i; ++j) {
          if (entries[j].dot() == entries[i].dot()) return broken("a dot is duplicated", index);
        }
      }
    }
    if (!n.extra) continue;
    touches += n.extra->touches.size();
    for (const LocalDot& d : n.extra->touches) {
      if (!indexed(d.replica, d.sequence)) return broken("a tombstone is not indexed", index);
    }
    const char* wrong = nullptr;
    with_existing_sequence(n, [&](const auto& sequence) {
      std::vector<Sequence> clock;
      for (const KnownWriter& writer : store.writers) clock.push_back(writer.clock);
      wrong = sequence.check(clock);
      sum += sequence.hash(store.cells.context_of(index));
    });
    if (wrong != nullptr) return broken(wrong, index);
  }
  if (sum != store.cells.hash) return broken("the state hash is wrong", NodeTree::root);
  if (in_use != store.tree.size()) return broken("nodes are miscounted", NodeTree::root);
  if (touches != store.cells.touch_count())
    return broken("tombstones are miscounted", NodeTree::root);
  for (NodeIndex index = 0; index < store.tree.end(); ++index) {
    if (store.tree.node(index).in_use && store.tree.node(index).live != live[index]) {
      return broken("live cells are miscounted", index);
    }
  }
  for (const KnownWriter& writer : store.writers) {
    const Clock& listed = writer.retired ? store.writers.retired() : store.writers.clock();
    if (writer.clock != listed.get(writer.id)) return broken("the clocks differ", NodeTree::root);
    for (std::size_t i = 1; i < writer.index.size(); ++i) {
      if (writer.index[i - 1].sequence > writer.index[i].sequence) {
        return broken("an index is out of order", NodeTree::root);
      }
    }
  }
  for (const auto& [id, sequence] : store.writers.retired()) {
    const ReplicaIndex known = store.writers.find(id);
    if (store.writers.clock().get(id) != 0 ||
        (known != Writers::none && !store.writers[known].retired)) {
      return broken("a retired replica is in the clock", NodeTree::root);
    }
    if (store.writers.floors.any.get(id) != 0 || store.writers.floors.elements.get(id) != 0) {
      return broken("a retired replica is in a floor", NodeTree::root);
    }
  }
  if (store.writers.retired().fingerprint() != store.writers.retired_hash()) {
    return broken("the hash of retired replicas is wrong", NodeTree::root);
  }
  return {};
}

}  // namespace rejoin
