// The cells of a document, with all that must stay in step with them: the state hash, the counts of
// what lives, what the disk and the watchers are to hear of, and what stability lets go.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "index/unit_table.h"
#include "nodes/memos.h"
#include "nodes/node_tree.h"
#include "state/changed_nodes.h"
#include "state/expiries.h"
#include "state/merge_notes.h"
#include "state/subtree_removal.h"
#include "state/undo_log.h"
#include "writers/element_id.h"
#include "writers/writers.h"

namespace rejoin {

class Cells {
 public:
  Cells(NodeTree& tree, Writers& writers, Memos& memos, ChangedNodes& changed, UndoLog& undo,
        Expiries& expiries)
      : merges(tree, writers),
        tree_(tree),
        writers_(writers),
        memos_(memos),
        changed_(changed),
        undo_(undo),
        expiries_(expiries) {}

  // Of the whole document. Whoever changes a sequence adds what that comes to.
  StateHash hash;
  MergeNotes merges;

  StateHash cell_hash(const Node& node) const;
  // A cell with all that it holds but touches, also what is not shown. Zero when that is nothing.
  StateHash content_hash(NodeIndex index) const;
  SequenceContext context_of(NodeIndex index) const {
    return {writers_.data(), tree_.node(index).path_hash};
  }

  // ---- Paging ----
  void set_units(UnitTable* units) { units_ = units; }
  UnitTable* units() const { return units_; }  // null unless the document is paged
  void set_touch_count(std::size_t count) { touch_count_ = count; }
  void drop_stale_awaiting();  // not within a transaction

  // ---- Changing a cell ----

  // Brackets a change of one cell: takes its entries out of the hash, lets them change, and puts
  // them back. Elements of sequences are accounted for one by one by whoever changes them.
  class Change;
  // The same for a change of nothing but a sequence.
  class SequenceChange;
  void mark_dirty(NodeIndex index);
  void mark_changed(NodeIndex index);
  // For undo; nothing outside a transaction.
  void save_cell(NodeIndex index) { undo_.save_cell(index, tree_.node(index)); }
  // Frees the nodes that came to hold nothing. Not within a transaction.
  void sweep();

  // Within a Change. True when anything went.
  bool erase_entries(NodeIndex index, const std::function<bool(LocalDot)>& which);
  void merge_counter(NodeIndex index, const CounterEntry& entry);
  // After merge_counter(): remembers the bounded counter if this is a negative account of one.
  void check_balance(NodeIndex index);
  std::set<Path> take_overdrawn() { return std::exchange(overdrawn_, {}); }
  // Remembers the bounded counter if this is a register of one, which may be a request.
  void check_request(NodeIndex index) {
    const Node& node = tree_.node(index);
    if (node.type == Type::reg && tree_.parent_type(node) == Type::bounded_counter)
      strained.try_emplace(tree_.path_of(node.parent), false);
  }
  std::map<Path, bool> strained;  // take_strained_counters()
  void reset_counter(NodeIndex index, LocalDot up_to, std::int64_t total);
  // Within a change of the list or text.
  void remove_elements(NodeIndex index, ElementId id, std::uint64_t count);

  // ---- What lives below elements of lists: only as long as they do ----

  // Where what is below an element of a list is; no_node when nothing ever was.
  NodeIndex find_element_map(NodeIndex list, ElementId element) const;
  // The list that an element is whose map this is; no_node where it is none.
  NodeIndex list_of_element(NodeIndex map) const;
  // The same for the register with the value that ListRef::set() has given to an element.
  NodeIndex register_of_element(NodeIndex map) const;
  // True for a child of a list whose element is not there, or not any more.
  bool is_orphan(NodeIndex index) const {
    const Node& n = tree_.node(index);
    return tree_.parent_type(n) == Type::list && !element_lives(n.parent, n.key);
  }
  // The same for anything below one.
  bool is_below_orphan(NodeIndex index) const;
  // Leaves nothing of a node and what is below it, and nothing to remember: who has seen that its
  // element is gone drops it, too.
  void drop(NodeIndex index);

  // ---- Removals that somebody may not have seen ----

  std::size_t touch_count() const { return touch_count_; }
  void add_touch(NodeIndex index, LocalDot dot);
  // Forgets touches of `replica` at a cell that it touches again: who lacks the older lacks the
  // newer.
  void subsume_touches(NodeIndex index, ReplicaIndex replica) {
    drop_touches(index, [replica](LocalDot touch) { return touch.replica == replica; });
  }
  void clear_touches(NodeIndex index) {
    drop_touches(index, [](LocalDot) { return true; });
  }
  // Whether there were any such.
  template <class Which>
  bool drop_touches(NodeIndex index, Which which);
  // As they were, while a transaction is undone.
  void set_touches(NodeIndex index, Touches touches);

  // Records of the removal of subtrees, by number. Those of evicted nodes are not among them.
  const std::map<std::uint64_t, SubtreeRemoval>& removals() const { return removals_; }
  void add_removal(SubtreeRemoval removal);
  void load_removal(SubtreeRemoval removal);  // it stays where it is stored
  void evict_removals(NodeIndex index);
  void forget_removal(std::uint64_t number);
  void undo_removal(NodeIndex index, RemovalUndo removal);

  // ---- What waits until it is stable ----

  bool remembers_removals() const { return !awaiting_prune_.empty() || !removals_.empty(); }
  bool remembers_elements() const { return !awaiting_settling_.empty(); }
  void remember_for_prune(NodeIndex index);
  void remember_for_settling(NodeIndex index);
  // How much waits; and back to that, while a transaction is undone.
  struct Awaiting {
    std::size_t prune, settling;
  };
  Awaiting awaiting() const { return {awaiting_prune_.size(), awaiting_settling_.size()}; }
  void shrink_awaiting(const Awaiting& to);
  // Calls visit(index) for each; those for which it is true are remembered further on.
  template <class Visit>
  void for_each_awaiting_prune(Visit visit) {
    for_each_awaiting(awaiting_prune_, &Node::awaits_prune, visit);
  }
  template <class Visit>
  void for_each_awaiting_settling(Visit visit) {
    for_each_awaiting(awaiting_settling_, &Node::awaits_settling, visit);
  }

  // ---- What the disk is to hear of ----

  std::size_t dirty_count() const { return dirty_.size() + deleted_keys_.size(); }
  std::size_t deleted_key_bytes() const { return deleted_key_bytes_; }
  void note_deleted(std::string key) {
    deleted_key_bytes_ += key.size();
    deleted_keys_.push_back(std::move(key));
  }
  // Calls deleted(key) for cells that are gone, then changed(index) for the others.
  template <class Deleted, class Changed>
  void take_dirty(Deleted deleted, Changed changed);

 private:
  StateHash counter_hash(const Node& node, const CounterEntry& entry) const;
  StateHash entry_hash(const Node& node, const Entry& entry) const;
  NodeIndex content_of_element(NodeIndex map, Type type) const;
  bool element_lives(NodeIndex list, const Value& key) const;
  template <class Visit>
  void for_each_awaiting(std::vector<NodeRef>& list, bool Node::*awaits, Visit visit);

  NodeTree& tree_;
  Writers& writers_;
  Memos& memos_;
  ChangedNodes& changed_;
  UndoLog& undo_;
  Expiries& expiries_;
  UnitTable* units_ = nullptr;

  std::map<std::uint64_t, SubtreeRemoval> removals_;  // numbered as they came
  std::uint64_t next_removal_ = 0;
  std::size_t touch_count_ = 0;
  std::vector<NodeRef> awaiting_prune_;
  std::vector<NodeRef> awaiting_settling_;
  std::vector<NodeRef> dirty_;
  std::set<Path> overdrawn_;
  std::vector<std::string> deleted_keys_;
  std::size_t deleted_key_bytes_ = 0;
};

class Cells::SequenceChange {
 public:
  SequenceChange(Cells& cells, NodeIndex index)
      : cells_(cells), index_(index), was_live_(cells.tree_.is_live(cells.tree_.node(index))) {}
  ~SequenceChange() {
    const NodeTree& tree = cells_.tree_;
    cells_.tree_.count_live(index_, was_live_, tree.is_live(tree.node(index_)));
    cells_.mark_dirty(index_);
    cells_.mark_changed(index_);
  }
  SequenceChange(const SequenceChange&) = delete;
  SequenceChange& operator=(const SequenceChange&) = delete;

 private:
  Cells& cells_;
  NodeIndex index_;
  bool was_live_;
};

class Cells::Change {
 public:
  Change(Cells& cells, NodeIndex index) : cells_(cells), index_(index), change_(cells, index) {
    cells_.hash -= cells_.cell_hash(cells_.tree_.node(index_));
  }
  ~Change() { cells_.hash += cells_.cell_hash(cells_.tree_.node(index_)); }

 private:
  Cells& cells_;
  NodeIndex index_;
  SequenceChange change_;  // ends after the hash is right again
};

template <class Which>
bool Cells::drop_touches(NodeIndex index, Which which) {
  CellExtra* extra = tree_.node(index).extra.get();
  if (extra == nullptr) return false;
  Touches& touches = extra->touches;
  bool any = false;
  for (std::size_t i = touches.size(); i-- > 0;) {
    if (!which(touches[i])) continue;
    ++writers_[touches[i].replica].stale;
    --touch_count_;
    touches.erase(touches.begin() + static_cast<std::ptrdiff_t>(i));
    any = true;
  }
  return any;
}

template <class Visit>
void Cells::for_each_awaiting(std::vector<NodeRef>& list, bool Node::*awaits, Visit visit) {
  std::vector<NodeRef> later;
  for (const NodeRef& ref : list) {
    const NodeIndex index = tree_.resolve(ref);
    if (index == no_node) continue;
    const bool still = visit(index);
    tree_.node(index).*awaits = still;
    if (still) later.push_back(ref);
  }
  list = std::move(later);
}

template <class Deleted, class Changed>
void Cells::take_dirty(Deleted deleted, Changed changed) {
  for (std::string& key : deleted_keys_) deleted(std::move(key));
  deleted_keys_.clear();
  deleted_key_bytes_ = 0;
  for (const NodeRef& ref : dirty_) {
    const NodeIndex index = tree_.resolve(ref);
    if (index == no_node) continue;
    tree_.node(index).dirty = false;
    changed(index);
  }
  clear_and_free(dirty_);
}

}  // namespace rejoin
