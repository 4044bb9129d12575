#include "nodes/packed_nodes.h"

#include <cstdint>
#include <cstring>
#include <utility>

#include "cells/effect.h"
#include "cells/packing.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/codec.h"

namespace rejoin {

namespace {

constexpr bool Node::*flags[] = {
    &Node::in_use,      &Node::dirty,          &Node::stored,         &Node::changed,
    &Node::doomed,      &Node::has_memo,       &Node::awaits_prune,   &Node::awaits_settling,
    &Node::split,       &Node::partial,        &Node::shares_name,    &Node::is_name_loaded,
    &Node::has_float_parts};
constexpr NodeIndex Node::*links[] = {&Node::parent, &Node::first_child, &Node::next_sibling,
                                      &Node::previous_sibling};

// What a node holds beside its cell.
enum class Beside : std::uint8_t { nothing, plain_list, others };

Beside beside(const Node& node) {
  if (!node.extra) return Beside::nothing;
  const CellExtra& extra = *node.extra;
  const bool is_plain = extra.list && extra.list->is_plain() && !extra.text &&
                        extra.touches.empty() && extra.removals.empty();
  return is_plain ? Beside::plain_list : Beside::others;
}

// Numbers are told as differences to the last of their kind: what was written together lies
// together. The two classes mirror each other.
struct Last {
  std::uint64_t sequence = 0;
  std::uint64_t time = 0;
};

class Packer {
 public:
  explicit Packer(std::string& bytes) : out_(bytes) {}

  void node(const Node& node, NodeIndex index) {
    std::uint32_t set = 0;
    for (int bit = 0; const auto flag : flags) set |= (node.*flag ? 1 : 0) << bit++;
    out_.varint(set);
    out_.varint(node.generation);
    for (const auto link : links) out_.varint(node.*link == no_node ? 0 : near(node.*link, index));
    if (!node.in_use) return;
    out_.varint(node.live);
    out_.u8(static_cast<std::uint8_t>(node.type));
    node.key.encode(out_);
    std::visit([&](const auto& entries) { all(entries); }, node.cell);
    out_.u8(static_cast<std::uint8_t>(beside(node)));
    if (beside(node) == Beside::plain_list) list(*node.extra->list);
  }

 private:
  // Never 0.
  static std::uint64_t near(NodeIndex link, NodeIndex index) {
    const std::int64_t distance = std::int64_t{link} - std::int64_t{index};
    return 1 +
           (static_cast<std::uint64_t>(distance) << 1 ^ static_cast<std::uint64_t>(distance >> 63));
  }
  void difference(std::uint64_t number, std::uint64_t& last) {
    out_.zigzag(static_cast<std::int64_t>(number - std::exchange(last, number)));
  }
  void id(std::uint32_t replica, Sequence sequence) {
    out_.varint(replica);
    difference(sequence, last_.sequence);
  }
  template <class Each>
  void all(const Few<Each>& entries) {
    out_.varint(entries.size());
    for (const Each& entry : entries) {
      id(entry.replica, entry.sequence);
      content(entry);
    }
  }
  void content(const Entry& entry) {
    difference(entry.time.value, last_.time);
    entry.value.encode(out_);
  }
  void content(const CounterEntry& entry) {
    out_.zigzag(entry.total);
    out_.varint(entry.base_sequence);
    out_.zigzag(entry.base);
  }
  void list(const ListSequence& list) {
    list.for_each_piece([&](const ListSequence::Piece& piece) {
      out_.varint(piece.count);
      out_.u8((piece.live ? 1 : 0) | (piece.settled ? 2 : 0));
      for (const ElementId one : {piece.id, piece.left, piece.right}) id(one.replica, one.sequence);
      for (const Value& value : piece.content) value.encode(out_);
    });
    out_.varint(0);
  }

  Writer out_;
  Last last_;
};

class Unpacker {
 public:
  explicit Unpacker(std::string_view bytes) : in_(bytes) {}

  Beside node(Node& node, NodeIndex index) {
    const std::uint64_t set = in_.varint();
    for (int bit = 0; const auto flag : flags) node.*flag = (set >> bit++ & 1) != 0;
    node.generation = static_cast<std::uint32_t>(in_.varint());
    for (const auto link : links) {
      const std::uint64_t near = in_.varint();
      if (near == 0) continue;
      const std::uint64_t distance = (near - 1) >> 1 ^ (0 - ((near - 1) & 1));
      node.*link = static_cast<NodeIndex>(index + distance);
    }
    if (!node.in_use) return Beside::nothing;
    node.live = static_cast<std::uint32_t>(in_.varint());
    node.type = static_cast<Type>(in_.u8());
    node.key = value();
    if (is_counter(node.type)) node.cell.emplace<CounterEntries>();
    std::visit([&](auto& entries) { all(entries); }, node.cell);
    const auto beside = static_cast<Beside>(in_.u8());
    if (beside == Beside::plain_list) list(sequence_of<std::vector<Value>>(node));
    return beside;
  }
  bool at_end() const { return in_.ok() && in_.at_end(); }

 private:
  std::uint64_t sum(std::uint64_t& last) {
    return last += static_cast<std::uint64_t>(in_.zigzag());
  }
  ElementId id() {
    const auto replica = static_cast<std::uint32_t>(in_.varint());
    return {replica, sum(last_.sequence)};
  }
  Value value() {
    Result<Value> value = Value::decode(in_);
    REJOIN_ASSERT(value.ok());
    return *std::move(value);
  }
  template <class Each>
  void all(Few<Each>& entries) {
    const auto count = static_cast<std::size_t>(in_.varint());
    entries.reserve(count);
    for (std::size_t i = 0; i < count; ++i) {
      Each entry{};
      const ElementId written = id();
      entry.replica = written.replica;
      entry.sequence = written.sequence;
      content(entry);
      entries.push_back(std::move(entry));
    }
  }
  void content(Entry& entry) {
    entry.time = HybridTime{sum(last_.time)};
    entry.value = value();
  }
  void content(CounterEntry& entry) {
    entry.total = in_.zigzag();
    entry.base_sequence = in_.varint();
    entry.base = in_.zigzag();
  }
  void list(ListSequence& list) {
    pieces_.clear();
    values_.clear();
    while (const std::uint64_t count = in_.varint()) {
      ListSequence::Piece& piece = pieces_.emplace_back();
      piece.count = count;
      const std::uint8_t state = in_.u8();
      piece.live = (state & 1) != 0;
      piece.settled = (state & 2) != 0;
      for (ElementId* one : {&piece.id, &piece.left, &piece.right}) *one = id();
      for (std::uint64_t i = 0; piece.live && i < count; ++i) values_.push_back(value());
    }
    const Value* next = values_.data();
    for (ListSequence::Piece& piece : pieces_) {
      if (!piece.live) continue;
      piece.content = {next, static_cast<std::size_t>(piece.count)};
      next += piece.count;
    }
    list.take(pieces_);
  }

  Reader in_;
  Last last_;
  std::vector<ListSequence::Piece> pieces_;  // of the list at hand
  std::vector<Value> values_;
};

}  // namespace

PackedNodes pack_nodes(std::span<Node> nodes, NodeIndex first) {
  std::string hashes;
  std::string bytes;
  Packer packer(bytes);
  for (NodeIndex i = 0; i < nodes.size(); ++i) {
    const Node& node = nodes[i];
    packer.node(node, first + i);
    if (!node.in_use) continue;
    hashes.append(reinterpret_cast<const char*>(&node.path_hash), sizeof node.path_hash);
  }
  PackedNodes out;
  out.plain_bytes = bytes.size();
  const std::string compressed = packed(bytes, Effort::memory);
  out.bytes.reserve(sizeof(std::size_t) + hashes.size() + compressed.size());
  Writer to(out.bytes);
  to.bytes(hashes);
  to.raw(compressed);
  take_back_extras(out, nodes);
  return out;
}

void take_back_extras(PackedNodes& packed, std::span<Node> nodes) {
  packed.extras.clear();
  for (Node& node : nodes) {
    if (node.in_use && beside(node) == Beside::others)
      packed.extras.push_back(std::move(node.extra));
  }
}

void unpack_nodes(PackedNodes& packed, std::span<Node> nodes, NodeIndex first) {
  Reader in(packed.bytes);
  const char* hash = in.bytes(in.remaining()).data();
  const Result<std::string> bytes = unpacked(in.raw(in.remaining()), "nodes");
  REJOIN_ASSERT(bytes.ok());
  Unpacker unpacker(*bytes);
  auto extra = packed.extras.begin();
  for (NodeIndex i = 0; i < nodes.size(); ++i) {
    Node& node = nodes[i];
    if (unpacker.node(node, first + i) == Beside::others) node.extra = std::move(*extra++);
    if (!node.in_use) continue;
    std::memcpy(&node.path_hash, hash, sizeof node.path_hash);
    hash += sizeof node.path_hash;
  }
  REJOIN_ASSERT(unpacker.at_end());
}

}  // namespace rejoin
