#include <algorithm>
#include <functional>
#include <type_traits>
#include <vector>

#include "document/looks.h"
#include "formats/cell_codec.h"
#include "nodes/node_paths.h"

namespace rejoin {

std::string canonical_state(const Store& store) {
  std::string bytes;
  Writer out(bytes);
  const std::function<void(NodeIndex)> visit = [&](NodeIndex index) {
    const Node& n = store.tree.node(index);
    if (store.tree.is_live(n)) {
      out.bytes(stored_key(store.tree, index));
      const auto put_dot = [&](ReplicaIndex r, Sequence s) {
        out.replica(store.writers.id(r));
        out.varint(s);
      };
      if (const auto* counters = std::get_if<CounterEntries>(&n.cell)) {
        std::vector<CounterEntry> sorted(counters->begin(), counters->end());
        std::erase_if(sorted, [](const CounterEntry& e) { return !e.live(); });
        std::sort(sorted.begin(), sorted.end(), [&](const auto& a, const auto& b) {
          return store.writers.less(a.replica, b.replica);
        });
        out.varint(sorted.size());
        for (const CounterEntry& e : sorted) {
          put_dot(e.replica, e.sequence);
          out.zigzag(e.total);
          out.varint(e.base_sequence);
          out.zigzag(e.base);
        }
      } else {
        const Entries& entries = std::get<Entries>(n.cell);
        std::vector<const Entry*> sorted;
        for (const Entry& e : entries) sorted.push_back(&e);
        std::sort(sorted.begin(), sorted.end(), [&](const Entry* a, const Entry* b) {
          return a->replica != b->replica ? store.writers.less(a->replica, b->replica)
                                          : a->sequence < b->sequence;
        });
        out.varint(sorted.size());
        for (const Entry* e : sorted) {
          put_dot(e->replica, e->sequence);
          out.varint(e->time.value);
          e->value.encode(out);
        }
        if (is_sequence(n.type)) {
          std::uint64_t live = 0;
          std::string ids;
          std::string contents;
          Writer put(contents);
          std::string holders;
          with_existing_sequence(n, [&](const auto& sequence) {
            live = sequence.live_count();
            sequence.for_each_piece([&](const auto& piece) {
              if (!piece.live) return;
              Writer id(ids);
              for (std::uint64_t i = 0; i < piece.count; ++i) {
                id.replica(store.writers.id(piece.id.replica));
                id.varint(piece.id.sequence + i);
              }
              encode_content(piece.content, put);
              if constexpr (std::is_same_v<std::remove_cvref_t<decltype(sequence)>, ListSequence>) {
                for (std::uint64_t i = 0; piece.holder && i < piece.count; ++i) {
                  const ListSequence::Holder& holder = sequence.holder(piece.id.plus(i));
                  Writer held(holders);
                  held.replica(store.writers.id(holder.element.replica));
                  held.varint(holder.element.sequence);
                  held.varint(holder.stamp);
                }
              }
            });
          });
          out.varint(live);
          out.raw(ids);
          out.raw(contents);
          out.raw(holders);
        }
      }
    }
    std::vector<NodeIndex> children;
    store.tree.for_each_child(index, [&](NodeIndex c) {
      if (store.tree.node(c).live > 0) children.push_back(c);
    });
    std::sort(children.begin(), children.end(), [&](NodeIndex a, NodeIndex b) {
      if (const auto order = store.tree.node(a).key <=> store.tree.node(b).key; order != 0)
        return order < 0;
      return store.tree.node(a).type < store.tree.node(b).type;
    });
    for (NodeIndex c : children) visit(c);
  };
  visit(NodeTree::root);
  return bytes;
}

}  // namespace rejoin
