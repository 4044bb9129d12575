#include "nodes/node_pool.h"

#include <algorithm>
#include <span>
#include <utility>

namespace rejoin {

NodePool::~NodePool() {
  for (std::size_t i = 0; i < packed_.size(); ++i) delete[] nodes_of(chunks_[i].load());
}

void NodePool::grow() {
  const std::size_t count = packed_.size();
  if (loading_) {
    constexpr std::size_t chunks_min = 2 * chunks_a_part;
    if (count >= chunks_min) {
      std::erase_if(at_work_, [&](std::size_t chunk) { return pack_if_idle(chunk) > 0; });
    }
    at_work_.push_back(count);
  }
  if (count == room_) {
    room_ = std::max<std::size_t>(1, room_ * 2);
    auto more = std::make_unique<std::atomic<Word>[]>(room_);
    for (std::size_t i = 0; i < count; ++i) more[i].store(chunks_[i].load());
    chunks_ = std::move(more);
  }
  packed_.emplace_back();
  chunks_[count].store(reinterpret_cast<Word>(new Node[chunk_size]));
}

void NodePool::set_loading(bool loading) {
  loading_ = loading;
  if (!loading) at_work_.clear();
}

std::unique_ptr<Node[]> NodePool::unpack(std::size_t chunk) const {
  auto nodes = std::make_unique<Node[]>(chunk_size);
  unpack_nodes(packed_[chunk].nodes, {nodes.get(), chunk_size},
               static_cast<NodeIndex>(chunk) * chunk_size);
  return nodes;
}

Node* NodePool::awake(std::size_t chunk) const {
  Word word = chunks_[chunk].load(std::memory_order_acquire);
  if (word == idle) {
    const std::lock_guard guard(unpacking_);
    word = chunks_[chunk].load(std::memory_order_acquire);
    if (word == idle) {
      word = reinterpret_cast<Word>(unpack(chunk).release());
      (void)std::exchange(packed_[chunk], {});  // an assignment would keep the string's room
      if (loading_) at_work_.push_back(chunk);
      chunks_[chunk].store(word, std::memory_order_release);
    }
  }
  // Whoever else looks at it now stores the same.
  chunks_[chunk].store(word & ~idle, std::memory_order_release);
  return nodes_of(word);
}

void NodePool::glance_at(std::span<const NodeIndex> indexes,
                         FunctionRef<void(std::size_t, const Node&)> look) {
  for (std::size_t i = 0; i < indexes.size();) {
    const std::size_t chunk = indexes[i] >> chunk_bits;
    const std::unique_ptr<Node[]> nodes = unpack(chunk);
    for (; i < indexes.size() && indexes[i] >> chunk_bits == chunk; ++i) {
      look(i, nodes[indexes[i] & (chunk_size - 1)]);
    }
    take_back_extras(packed_[chunk].nodes, {nodes.get(), chunk_size});
  }
}

std::size_t NodePool::pack_if_idle(std::size_t chunk) {
  const Word word = chunks_[chunk].load();
  if (word == idle) return 0;
  chunks_[chunk].store(word | idle);
  if ((word & idle) == 0) return 0;
  const std::unique_ptr<Node[]> nodes(nodes_of(word));
  packed_[chunk] = {
      pack_nodes({nodes.get(), chunk_size}, static_cast<NodeIndex>(chunk) * chunk_size), now_};
  chunks_[chunk].store(idle);
  return sizeof(Node) * chunk_size + packed_[chunk].nodes.plain_bytes;
}

std::size_t NodePool::pack_idle(std::size_t parts_max) {
  ++now_;
  const std::size_t parts = (packed_.size() + chunks_a_part - 1) / chunks_a_part;
  std::size_t freed = 0;
  for (std::size_t n = std::min(parts_max, parts); n > 0; --n) {
    const std::size_t first = std::exchange(next_, (next_ + 1) % parts) * chunks_a_part;
    const std::size_t end = std::min(first + chunks_a_part, packed_.size());
    for (std::size_t chunk = first; chunk < end; ++chunk) freed += pack_if_idle(chunk);
  }
  return freed;
}

std::size_t NodePool::memory_bytes() const {
  std::size_t bytes = 0;
  const std::lock_guard guard(unpacking_);
  for (std::size_t i = 0; i < packed_.size(); ++i) {
    bytes += chunks_[i].load() == idle ? packed_[i].nodes.bytes.size() : sizeof(Node) * chunk_size;
  }
  return bytes;
}

std::size_t NodePool::bytes_saved() const {
  std::size_t bytes = 0;
  const std::lock_guard guard(unpacking_);
  for (std::size_t i = 0; i < packed_.size(); ++i) {
    if (chunks_[i].load() != idle) continue;
    bytes +=
        sizeof(Node) * chunk_size + packed_[i].nodes.plain_bytes - packed_[i].nodes.bytes.size();
  }
  return bytes;
}

}  // namespace rejoin
