#include "state/write_index.h"

#include <algorithm>
#include <cstdint>
#include <unordered_map>

namespace rejoin {

void WriteIndex::append(ReplicaIndex replica, Sequence sequence, NodeIndex index) {
  KnownWriter& writer = writers_[replica];
  if (is_sequence(tree_.node(index).type)) {
    // One item says all: up to which dot something was written there.
    if (!writer.index.empty() && writer.index.back().node == tree_.ref(index)) {
      writer.index.back().sequence = sequence;
      return;
    }
    ++writer.stale;  // an earlier item, if there is one
  }
  writer.index.push_back({sequence, tree_.ref(index)});
}

bool WriteIndex::is_valid(ReplicaIndex replica, const IndexItem& item, const Node& n) {
  if (!n.in_use || n.generation != item.node.generation) return false;
  const LocalDot dot{replica, item.sequence};
  if (const auto* counters = std::get_if<CounterEntries>(&n.cell)) {
    for (const CounterEntry& e : *counters) {
      if (e.replica == replica && e.sequence == item.sequence) return true;
    }
  } else {
    for (const Entry& e : std::get<Entries>(n.cell)) {
      if (e.dot() == dot || (is_sequence(n.type) && e.replica == replica)) return true;
    }
  }
  if (!n.extra) return false;
  if (n.extra->list || n.extra->text) return true;  // they know what they hold
  const Touches& touches = n.extra->touches;
  return std::find(touches.begin(), touches.end(), dot) != touches.end();
}

// What is packed stays so. What has been since the last time has not changed, and is not looked at.
void WriteIndex::compact(ReplicaIndex replica) {
  KnownWriter& writer = writers_[replica];
  std::vector<IndexItem>& items = writer.index;
  NodePool& pool = tree_.pool();
  std::unordered_map<NodeIndex, std::size_t> sequences;  // the last item of each
  const auto judge = [&](std::size_t i, const Node& n) {
    if (!is_valid(replica, items[i], n)) {
      items[i].node = {};
    } else if (is_sequence(n.type)) {
      const auto [last, is_first] = sequences.try_emplace(items[i].node.index, i);
      if (!is_first) items[std::exchange(last->second, i)].node = {};
    }
  };
  // The nodes lie all over memory: ask for each some time before it is looked at.
  constexpr std::size_t ahead = 8;
  std::vector<std::pair<NodeIndex, std::size_t>> packed;  // with their items
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (i + ahead < items.size() && !pool.is_packed(items[i + ahead].node.index)) {
      const Node& n = pool.in_passing(items[i + ahead].node.index);
      __builtin_prefetch(&n.in_use);
      __builtin_prefetch(&n.cell);
    }
    const NodeIndex index = items[i].node.index;
    if (!pool.is_packed(index)) {
      judge(i, pool.in_passing(index));
    } else if (!pool.is_packed_since(index, writer.compacted_at)) {
      packed.emplace_back(index, i);
    }
  }
  std::sort(packed.begin(), packed.end());
  std::vector<NodeIndex> nodes;
  nodes.reserve(packed.size());
  for (const auto& [index, item] : packed) nodes.push_back(index);
  pool.glance_at(nodes, [&](std::size_t at, const Node& n) { judge(packed[at].second, n); });
  std::erase_if(items, [](const IndexItem& item) { return item.node.index == no_node; });
  writer.compacted_at = pool.now();
  writer.stale = 0;
}

void WriteIndex::insert_sorted(std::vector<std::pair<ReplicaIndex, IndexItem>> items) {
  std::sort(items.begin(), items.end(), [](const auto& a, const auto& b) {
    return a.first != b.first ? a.first < b.first : a.second.sequence < b.second.sequence;
  });
  const auto by_sequence = [](const IndexItem& a, const IndexItem& b) {
    return a.sequence < b.sequence;
  };
  for (std::size_t i = 0; i < items.size();) {
    const ReplicaIndex replica = items[i].first;
    std::vector<IndexItem>& index = writers_[replica].index;
    const auto middle = static_cast<std::ptrdiff_t>(index.size());
    for (; i < items.size() && items[i].first == replica; ++i) index.push_back(items[i].second);
    std::inplace_merge(index.begin(), index.begin() + middle, index.end(), by_sequence);
  }
}

std::vector<NodeIndex> WriteIndex::touched_since(const std::vector<Sequence>& since) const {
  std::vector<NodeIndex> nodes;
  for (ReplicaIndex r = 0; r < writers_.size(); ++r) {
    const std::vector<IndexItem>& index = writers_[r].index;
    const Sequence seen = since[r];
    auto it = std::upper_bound(index.begin(), index.end(), seen,
                               [](Sequence s, const IndexItem& item) { return s < item.sequence; });
    for (; it != index.end(); ++it) {
      if (is_valid(r, *it, tree_.node(it->node.index))) nodes.push_back(it->node.index);
    }
  }
  std::sort(nodes.begin(), nodes.end());
  nodes.erase(std::unique(nodes.begin(), nodes.end()), nodes.end());
  return nodes;
}

void WriteIndex::sort() {
  for (ReplicaIndex r = 0; r < writers_.size(); ++r) {
    std::vector<IndexItem>& index = writers_[r].index;
    std::sort(index.begin(), index.end(), [](const IndexItem& a, const IndexItem& b) {
      return a.sequence != b.sequence ? a.sequence < b.sequence : a.node.index < b.node.index;
    });
    index.erase(std::unique(index.begin(), index.end(),
                            [](const IndexItem& a, const IndexItem& b) {
                              return a.sequence == b.sequence && a.node.index == b.node.index;
                            }),
                index.end());
    index.shrink_to_fit();
  }
}

}  // namespace rejoin
