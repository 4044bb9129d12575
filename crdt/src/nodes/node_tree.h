// The tree of a document's nodes: a pool of them, and a hash table from paths to nodes. A node that
// holds nothing goes when the change that emptied it is complete.
#pragma once

#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "cells/effect.h"
#include "nodes/child_order.h"
#include "nodes/node.h"
#include "nodes/node_pool.h"
#include "rejoin/crdt/path.h"

namespace rejoin {

// Loads evicted children of a partial node (paging/pager.h). Throws LoadError.
class ChildLoader {
 public:
  virtual ~ChildLoader() = default;
  virtual NodeIndex load_child(NodeIndex parent, Type type, const Value& key) = 0;
  virtual void load_name(NodeIndex parent, const Value& key) = 0;  // the children of all types
  virtual void load_children(NodeIndex parent) = 0;
  // Visits the live evicted children of a map whose names are not less than `from`, by name and
  // type, up to the first stored name for which `is_end` holds. Each is in memory only during its
  // visit.
  virtual void visit_evicted(NodeIndex parent, std::string_view from,
                             FunctionRef<bool(std::string_view)> is_end,
                             FunctionRef<void(NodeIndex)> visit) = 0;
  // Call it before a read changes anything, and before it relies on what is resident (ReadGate).
  virtual bool exclude_readers() const = 0;
};

// The children of a map that have one name, and different types.
using Namesakes = boost::container::small_vector<NodeIndex, 4>;

class NodeTree {
 public:
  static constexpr NodeIndex root = 0;

  NodeTree();

  [[gnu::always_inline]] Node& node(NodeIndex index) { return pool_[index]; }
  [[gnu::always_inline]] const Node& node(NodeIndex index) const { return pool_[index]; }
  // All nodes lie below it; not all that do are in use.
  NodeIndex end() const { return end_; }
  std::size_t size() const { return in_use_; }
  std::size_t memory_bytes() const;
  // Whether it has had a bounded counter since it was created or loaded.
  bool had_bounded_counter() const { return had_bounded_counter_; }
  NodePool& pool() { return pool_; }  // which packs what nobody looks at

  // -- paging --
  void set_loader(ChildLoader* loader) { loader_ = loader; }
  ChildLoader* loader() const { return loader_; }  // null unless the document is paged
  void note_bounded_counter() { had_bounded_counter_ = true; }
  // In an empty tree: no reference to a node of `other` will resolve here.
  void start_generations_after(const NodeTree& other);
  NodeIndex find_resident_child(NodeIndex parent, Type type, const Value& key) const;
  Namesakes find_resident_name(NodeIndex parent, const Value& key) const;
  std::uint32_t name_hash(NodeIndex parent, const Value& key) const;
  NodeIndex add_child(NodeIndex parent, Type type, const Value& key);  // not doomed
  void unlink(NodeIndex index);                                        // of a node without children
  std::size_t doomed_count() const { return doomed_.size(); }
  void forget_doomed(std::size_t count);  // all but the first `count`

  // -- by path; these load evicted nodes --
  NodeIndex find_child(NodeIndex parent, Type type, const Value& key) const;
  NodeIndex find_or_create_child(NodeIndex parent, Type type, const Value& key);
  Namesakes find_name(NodeIndex parent, const Value& key) const;
  NodeIndex find(const Path& path) const;
  NodeIndex find_or_create(const Path& path);
  Path path_of(NodeIndex index) const;
  std::size_t depth_of(NodeIndex index) const;
  Type parent_type(const Node& node) const {
    return node.parent == no_node ? Type::map : this->node(node.parent).type;
  }
  // Calls `visit` for each node in memory.
  template <class Visit>
  void for_each(Visit visit) const {
    for (NodeIndex index = 0; index < end_; ++index) {
      if (node(index).in_use) visit(index);
    }
  }
  // Calls `visit` for each child, in no meaningful order.
  template <class Visit>
  void for_each_child(NodeIndex parent, Visit visit) const {
    if (node(parent).partial) loader_->load_children(parent);
    for_each_resident_child(parent, visit);
  }
  template <class Visit>
  void for_each_resident_child(NodeIndex parent, Visit visit) const {
    for (NodeIndex c = node(parent).first_child; c != no_node;) {
      const NodeIndex next = node(c).next_sibling;
      visit(c);
      c = next;
    }
  }

  const ChildOrder& child_order() const { return child_order_; }

  // Those whose path hashes begin with any of these.
  std::vector<NodeIndex> nodes_at(std::vector<std::uint64_t> places) const;

  // -- by reference --
  // The node of a reference, no_node when it is gone.
  NodeIndex resolve(NodeRef ref) const;
  NodeRef ref(NodeIndex index) const {
    return index == no_node ? NodeRef{} : NodeRef{index, node(index).generation};
  }

  // -- what is shown --
  // Whether the node is certainly all that its name holds. Otherwise, ask names/name.h.
  bool is_whole_name(const Node& n) const {
    return !n.shares_name && !may_have_float_parts(n) &&
           (n.is_name_loaded || !node(n.parent).partial);
  }
  // False only if that has held for every node so far, apart from evicted ones.
  bool had_shared_names() const { return had_shared_names_; }
  bool is_live(const Node& node) const;  // the node's own cell shows something
  bool removal_wins(const Node& node) const {
    return node.type == Type::disable_flag ||
           (node.type == Type::element && is_remove_wins(node.type, parent_type(node)));
  }
  // Counts a cell as shown, or not any more, here and above.
  void count_live(NodeIndex index, bool was, bool is);

  // -- going --
  // Says that a node may hold nothing any more. One that is new is such: it may be made for a write
  // that fails.
  void doom(NodeIndex index);
  // One after the other those that hold nothing, to be removed.
  std::optional<NodeIndex> take_empty();
  // And its parent is doomed, when it came to hold nothing by it.
  void remove(NodeIndex index);
  // While a document is loaded, nodes come before what they hold.
  void set_loading(bool loading) { pool_.set_loading(loading); }

 private:
  // Open addressing with linear probing. The hash omits the type, so one probe finds all types of a
  // name. It is stored beside the index, so that only a hit touches a node.
  struct Slot {
    std::uint32_t hash;
    NodeIndex node;
  };

  // Returns the first resident child of that name for which `is_wanted` holds.
  template <class IsWanted>
  NodeIndex probe(NodeIndex parent, const Value& key, std::uint32_t hash, IsWanted is_wanted) const;
  NodeIndex find_child_hashed(NodeIndex parent, Type type, const Value& key,
                              std::uint32_t hash) const;
  NodeIndex find_or_load_child(NodeIndex parent, Type type, const Value& key,
                               std::uint32_t hash) const;
  void note_use(NodeIndex index) const;
  NodeIndex new_node(NodeIndex parent, Type type, const Value& key, std::uint32_t hash);
  void note_namesakes(NodeIndex parent, const Value& key);
  bool table_insert(Slot entry);  // returns whether it has passed an equal hash
  void table_erase(NodeIndex index);
  void grow_table();

  NodePool pool_;
  ChildOrder child_order_{pool_};
  NodeIndex end_ = 0;         // nodes ever used
  NodeIndex free_ = no_node;  // free ones are chained through next_sibling
  std::size_t in_use_ = 0;
  std::vector<Slot> table_;
  std::size_t table_used_ = 0;
  std::vector<NodeIndex> doomed_;
  bool had_bounded_counter_ = false;
  bool had_shared_names_ = false;
  ChildLoader* loader_ = nullptr;
  std::uint32_t generation_min_ = 0;
  std::uint32_t generation_max_ = 0;
};

}  // namespace rejoin
