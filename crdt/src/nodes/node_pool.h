// The memory of a document's nodes, in chunks. A chunk at which nobody looked for a while is
// packed: it takes some tens of bytes a node then, and not hundreds, and is unpacked for who looks
// at it next. Readers share a document, so several may do so at once.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <vector>

#include "nodes/node.h"
#include "nodes/packed_nodes.h"
#include "values/function_ref.h"

namespace rejoin {

class NodePool {
 public:
  NodePool() = default;
  ~NodePool();
  NodePool(const NodePool&) = delete;
  NodePool& operator=(const NodePool&) = delete;

  // A reference is good until the next call of pack_idle(), or of grow() while loading.
  [[gnu::always_inline]] Node& operator[](NodeIndex index) const {
    const Word chunk = chunks_[index >> chunk_bits].load(std::memory_order_acquire);
    Node* const nodes = (chunk & idle) == 0 ? nodes_of(chunk) : awake(index >> chunk_bits);
    return nodes[index & (chunk_size - 1)];
  }
  NodeIndex size() const { return static_cast<NodeIndex>(packed_.size()) * chunk_size; }
  void grow();
  // A large document may fit the memory only packed: while it is loaded, grow() packs what is done.
  void set_loading(bool loading);
  bool is_loading() const { return loading_; }
  std::size_t memory_bytes() const;
  std::size_t bytes_saved() const;  // by packing

  // ---- While nobody else uses the pool ----

  // Looks at the next `parts_max` parts, of some chunks each, and packs the chunks that were not
  // used since it last did. Gives about how many bytes that freed.
  std::size_t pack_idle(std::size_t parts_max);
  bool is_packed(NodeIndex index) const { return chunks_[index >> chunk_bits].load() == idle; }
  // One that is not packed; this does not count as its use.
  const Node& in_passing(NodeIndex index) const {
    return nodes_of(chunks_[index >> chunk_bits].load())[index & (chunk_size - 1)];
  }
  // Time, counted in calls of pack_idle().
  using Moment = std::uint32_t;
  Moment now() const { return now_; }
  // Of a node that is packed: whether it has been so all the time.
  bool is_packed_since(NodeIndex index, Moment then) const {
    return now_ - packed_[index >> chunk_bits].at >= now_ - then;
  }
  // Calls look(position, node) for nodes that are packed, and leaves them so. Best in their order.
  void glance_at(std::span<const NodeIndex> indexes,
                 FunctionRef<void(std::size_t, const Node&)> look);

 private:
  // Who looks at one node waits for all of its chunk; fewer would compress badly.
  static constexpr unsigned chunk_bits = 6;
  static constexpr std::size_t chunks_a_part = 8;
  static constexpr NodeIndex chunk_size = 1u << chunk_bits;
  // Where a chunk's nodes are. With `idle` added, nobody used them since pack_idle() passed by;
  // `idle` alone: they are packed.
  using Word = std::uintptr_t;
  static constexpr Word idle = 1;
  static Node* nodes_of(Word chunk) { return reinterpret_cast<Node*>(chunk & ~idle); }
  struct Packed {
    PackedNodes nodes;
    Moment at = 0;
  };

  Node* awake(std::size_t chunk) const;
  std::unique_ptr<Node[]> unpack(std::size_t chunk) const;
  std::size_t pack_if_idle(std::size_t chunk);

  std::unique_ptr<std::atomic<Word>[]> chunks_;
  std::size_t room_ = 0;  // of chunks_
  mutable std::vector<Packed> packed_;
  mutable std::mutex unpacking_;
  std::size_t next_ = 0;  // the part at which pack_idle() goes on
  Moment now_ = 0;
  bool loading_ = false;
  mutable std::vector<std::size_t> at_work_;  // while loading: chunks that grow() may pack
};

}  // namespace rejoin
