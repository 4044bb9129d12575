// What this replica writes, in transactions. Each write changes the tree at once, is encoded into
// the open event, and can be undone. So reads in a transaction need no other way than reads
// outside, and a commit, which is what nearly all come to, costs no more than a saved copy of each
// cell that it touched.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "cells/effect.h"
#include "nodes/node_tree.h"
#include "paging/pager.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/document.h"
#include "sequence/sequence.h"
#include "state/state.h"

namespace rejoin {

struct OpenEvent;
template <class Buffer>
class Hunks;

class LocalWrites {
 public:
  // Removes what a claimed cell replaces.
  using Displace = std::function<void(NodeIndex, WriteIntent)>;

  LocalWrites(State& state, const std::unique_ptr<Pager>& pager, Displace displace);
  ~LocalWrites();

  // ---- Transactions ----
  bool is_open() const { return undo_.is_open(); }
  void begin(TransactionOptions options);
  EventPtr commit();
  std::size_t savepoint();
  void rollback_to(std::size_t savepoint);
  void end();  // with nothing written
  std::size_t size() const;
  std::size_t encoded_bytes() const;  // of the effects so far, except for waiting text
  HybridTime time() const;            // of the open one
  std::optional<Event> so_far();  // its effects, without a header; unset if it has none
  bool removes_expiries_at_once = false;  // of the open one (hosting.h)
  // Of the next write; waiting edits take theirs first.
  Dot next_dot() {
    settle();
    return {writers_.self(), writers_[writers_.own()].clock + 1};
  }
  // The memo of a cell, made where there is none of this kind.
  template <class Kind>
  Kind& memo(NodeIndex index) {
    REJOIN_ASSERT(is_open());
    settle();
    return memos_.of<Kind>(index);
  }
  // Checks shared by all writes: that the path fits the limits, and what it leads through is there.
  Status check_writable(NodeIndex index) const;
  // Whether peers and the store could still decode the event with these values in it.
  Status check_room(NodeIndex index, std::span<const Value> values) const;
  Status check_depth(std::size_t depth, NodeIndex at) const;

  // ---- Replacing other types (types/replacement.h) ----
  void claim(NodeIndex cell, WriteIntent intent) {
    claimant_ = cell;
    claim_intent_ = intent;
  }
  // Each write calls it first.
  void honour_claim(NodeIndex written) {
    if (claimant_ != no_node) displace_for(written);
  }

  // ---- Each one write; arguments are checked by the callers (types/*.cpp) ----
  void put(NodeIndex index, const Value& value);
  void remove_entries(NodeIndex index, const std::optional<Dot>& only = std::nullopt);
  void counter_add(NodeIndex index, std::int64_t amount);
  // Writes this replica's total. With a base, its part of the counter restarts from there.
  void counter_write(NodeIndex index, std::int64_t total, std::optional<std::int64_t> base);
  bool counter_would_overflow(NodeIndex index, std::int64_t amount) const;
  void counter_reset(NodeIndex index, std::optional<ReplicaIndex> only = std::nullopt);
  // Increments a member of a sorted set. If this replica has no increment there yet, its total
  // starts at `start`, which must be finite. Returns false, and writes nothing, if the total would
  // not be finite.
  bool score_add(NodeIndex member, double amount, double start = 0);
  void remove_subtree(NodeIndex index, bool keep_self);
  // Returns false, and does nothing, unless it is the first write of its transaction.
  bool remove_first_entries(NodeIndex log, std::size_t count);

  // ---- Sequences (sequence_writes.cpp) ----
  void list_insert(NodeIndex index, std::size_t at, std::span<const Value> values);
  void text_insert(NodeIndex index, std::size_t at, std::string_view text, std::size_t count);
  // A keystroke where the last one ended, in a text to which one may write; false where it is not.
  bool type_on(NodeRef text, std::size_t at, char ascii);
  void sequence_remove(NodeIndex index, std::size_t at, std::size_t count);
  // Moves the element at `from` so that it then stands at `to`, another index. False, and nothing
  // is done, when it was moved at the last time there is.
  bool list_move(NodeIndex index, std::size_t from, std::size_t to);
  // Inserts an element that is to become a map or a list; gives its map.
  NodeIndex list_insert_place(NodeIndex index, std::size_t at);
  // The map that an element of a list is, or is to become.
  NodeIndex element_map(NodeIndex list, const Dot& element);
  // The list that an element is, or is to become: it stands in the element's map under the empty
  // name, and that map does not exist by itself.
  NodeIndex list_in_element(NodeIndex map);
  // The number of live elements, with the edits that wait.
  std::size_t sequence_size(NodeIndex index) const;
  // Edits of a sequence wait for others; whoever reads calls this first.
  void settle() {
    if (waiting_at_.index != no_node) do_waiting_edits();
  }
  // True when edits of this sequence wait; then it may be written to as it is.
  bool edits_wait_at(NodeRef ref) const { return waiting_at_ == ref && ref.index != no_node; }

 private:
  void displace_for(NodeIndex written);
  Clock removal_clock(NodeIndex index, bool keep_self);
  void write_removal(NodeIndex index, bool keep_self, Clock clock);
  static std::size_t encoded_bytes_max(std::span<const Value> values);
  bool has_room_for(std::size_t bytes) const;
  Error too_large(NodeIndex index) const;

  // Opens one write of `dots` dots at a cell: its kind and path go into the event. Returns its
  // first dot's sequence.
  Sequence begin_write(EffectKind kind, NodeIndex index, Sequence dots = 1);
  void encode_path(NodeIndex index, Writer& out);
  void encode_dot(LocalDot dot, Writer& out);
  void encode_origins(ElementId left, ElementId right, Writer& out);
  // Of this replica's writes in the transaction, those from `from` on are undone.
  void take_back(Undo step, Sequence from);
  void free_large();

  // Ends the effect that successive writes to a sequence go into.
  void close_sequence_effect();
  // Takes the dots of a write to a sequence; gives the first.
  Sequence take_sequence_dots(NodeIndex index, std::size_t count);
  template <class Buffer>
  void sequence_insert(NodeIndex index, std::size_t at, std::size_t count,
                       typename Sequenced<Buffer>::Slice content);
  void do_sequence_remove(NodeIndex index, std::size_t at, std::size_t count);
  void load_for_edit(NodeIndex index, std::size_t at, std::size_t removed);
  // Adds an edit to those that wait, after what waits elsewhere, or has no room for it, is done.
  template <class Buffer, class Edit>
  void let_wait(NodeIndex index, Edit edit);
  void do_waiting_edits();
  template <class Buffer>
  void do_edits(NodeIndex index, Hunks<Buffer>& edits);
  // Whether a text may have marks. On which side of what was removed something stands then shows:
  // so insertions and removals are done in the order in which they came.
  bool is_marked(NodeIndex text) const {
    return tree_.node(text).type == Type::text && tree_.node(text).first_child != no_node;
  }
  // The number of live elements, without the edits that wait.
  std::size_t sequence_length(NodeIndex index) const;

  State& state_;
  const std::unique_ptr<Pager>& pager_;  // null until the document is paged
  const Displace displace_;
  NodeTree& tree_;
  Writers& writers_;
  WriteIndex& written_;
  Memos& memos_;
  ChangedNodes& changed_;
  UndoLog& undo_;
  Cells& cells_;

  std::unique_ptr<OpenEvent> event_;  // kept between transactions for the memory that it holds
  NodeRef waiting_at_;                // the sequence of which edits wait
  std::size_t waiting_size_ = 0;      // its length with them
  std::size_t waiting_bytes_ = 0;     // an upper bound for the encoding of a list's waiting values
  NodeIndex claimant_ = no_node;
  WriteIntent claim_intent_ = WriteIntent::edit;
};

}  // namespace rejoin
