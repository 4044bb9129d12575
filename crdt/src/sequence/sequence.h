// The elements of a list, log or text, in order, with those removed.
//
// Order: each element names the neighbours between which it was inserted (its origins). Elements
// inserted concurrently at one place are ordered by their right origins, then by id, subtree by
// subtree: the list order of FugueMax (Weidner, Kleppmann: "The Art of the Fugue", 2023, section 5)
// found by scanning, as in Gentle and Kleppmann, "Eg-walker" (EuroSys 2025, section 3.3). It
// depends on the set of elements alone, not on the order in which they came.
//
// They stand in a tree of runs (runs/run_tree.h). docs/internals/sequence.md has the reasons.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sequence/removal_notes.h"
#include "sequence/runs/run_tree.h"

namespace rejoin {

template <class Buffer>
class Sequenced : public RunTree<Buffer> {
  using Tree = RunTree<Buffer>;
  using Tree::append;
  using Tree::change_state;
  using Tree::cursor_;
  using Tree::edge_leaf;
  using Tree::find;
  using Tree::find_rank;
  using Tree::go_to_live;
  using Tree::index_;
  using Tree::leaf_at;
  using Tree::live_before;
  using Tree::live_from;
  using Tree::loader_;
  using Tree::merge_with_next;
  using Tree::next_id;
  using Tree::place_behind;
  using Tree::put_run;
  using Tree::rank;
  using Tree::rebuild;
  using Tree::root_sums_;
  using Tree::run_of;
  using Tree::sums_of;
  using Tree::unpruned_;
  using typename Tree::Leaf;
  using typename Tree::Place;

 public:
  using Tree::absent;
  using Tree::empty;
  using Tree::erase;
  using Tree::for_each_piece;
  using Tree::live_count;
  using typename Tree::Piece;
  using typename Tree::Slice;
  using typename Tree::Visit;

  RemovalNotes& removals() { return removals_; }
  const RemovalNotes& removals() const { return removals_; }
  // What all elements are in the state hash.
  StateHash hash(const SequenceContext& context) const;
  // Which element is seen at a live one.
  ElementId element_at(ElementId id) const { return id; }

  // ---- Writing ----
  // Most give by how much the state hash changes.

  // Where a local insertion goes, and between which neighbours. Valid until the next change.
  struct Gap {
    ElementId left;
    ElementId right;
    ElementId live_left;  // the live elements beside it; boundary where there is none
    ElementId live_right;
    Place place;
  };
  Gap gap_at(std::size_t index);
  // Behind the last element, removed ones included: where a log goes on.
  Gap gap_at_end();
  StateHash insert(const SequenceContext& context, const Gap& gap, ElementId id,
                   std::uint64_t count, Slice content);
  // Inserts where the order puts it. Origins that are not here, or stand in the wrong order, come
  // from no honest writer: the same at every replica, so each may read them as beginning or end.
  StateHash integrate(const SequenceContext& context, Piece piece);
  // Inserts a piece where it stands within its block: behind `before`, or where that is not here,
  // behind all that is here of the block.
  StateHash integrate_in_block(const SequenceContext& context, const Piece& piece, ElementId root,
                               ElementId before);
  // Inserts a piece directly before `next`, which is here.
  StateHash integrate_before(const SequenceContext& context, const Piece& piece, ElementId next) {
    return put_piece(context, find(next), piece);
  }
  // Inserts a piece directly behind `before`, which is here or is the beginning.
  StateHash integrate_behind(const SequenceContext& context, const Piece& piece, ElementId before) {
    return put_piece(context, behind(before), piece);
  }
  // Loads what integrate() will need for an insertion, and returns how many of the present elements
  // it will follow. A right origin that is yet to be inserted is given by that number.
  std::size_t rehearse(const SequenceContext& context, Piece piece,
                       std::optional<std::size_t> new_right) const;
  // Fills an empty sequence with stored pieces: they are stored in their order. False, and it stays
  // empty, when two of them name one element. O(n log n) in pieces.
  bool load(const SequenceContext& context, std::span<const Piece> pieces, StateHash& hash);
  // The same of pieces that for_each_piece() gave.
  void take(std::span<const Piece> pieces) { append(pieces); }
  // Removes `count` live elements from `index` on, after a visit to each piece of them.
  StateHash remove(const SequenceContext& context, std::size_t index, std::uint64_t count,
                   Visit visit);
  // The same with those of [id, id + count) that live. Those that are away have no content; holders
  // are not removed by name.
  StateHash remove_ids(const SequenceContext& context, ElementId id, std::uint64_t count,
                       Visit visit);
  using Pruned = RemovalNotes::Pruned;
  Pruned prune(const std::vector<Sequence>& stable) { return removals_.prune(stable); }
  // Forgets removed elements that nothing can refer to any more, and settles elements: forgets the
  // origins of those with which nothing can be concurrent any more but what knows none of them
  // (docs/internals/sequence.md). The state hash stays. O(runs) after changes, until all of them are stable.
  // `kept` says which of the removed elements between two others stays: the one that later
  // insertions may name. Those in `named` stay as well.
  enum class Kept { first, last };
  struct Forgotten {
    std::uint64_t elements = 0;
    bool origins = false;
    bool pending = false;  // there is something that is not stable yet, or is named
  };
  Forgotten forget_elements(const std::vector<Sequence>& stable, Kept kept,
                            std::vector<ElementId> named);
  // Loads segments that forget_elements() may shrink, from left to right until `is_full`.
  // `remaining` counts the elements that are still to be examined, and is 0 in the end.
  void load_garbage(const std::vector<Sequence>& stable, std::size_t& remaining,
                    FunctionRef<bool()> is_full) const;
  // Settles elements that are here, as another replica has done.
  void settle_in_block(ElementRange ids, ElementId root);
  // Nothing is here of replicas that are not among these, by number.
  void keep_replicas(const std::vector<bool>& used) {
    index_.keep_replicas(used);
    removals_.keep_replicas(used);
  }
  // Of elements that are not live.
  void set_away(ElementId id, bool away);

 protected:
  // Removes a live element, also a holder, after a visit to it.
  StateHash take_out(const SequenceContext& context, ElementId id, Visit visit);
  void clear_holder(ElementId id);

 private:
  // In the scan for a piece's place, positions are doubled: the beginning is 0, the element with
  // rank r is 2r + 2, and one that is yet to be inserted before it is 2r + 1.
  std::size_t position(ElementId id, std::size_t if_absent) const;
  std::size_t end_position() const { return 2 * root_sums_.total + 2; }
  Place behind(ElementId id) const;  // at the beginning if it is not here
  // Where a piece goes. It replaces origins that are not valid.
  Place place_of(const SequenceContext& context, Piece& piece) const;
  // How many elements come before a piece whose origins have these positions.
  std::size_t rank_in_order(const SequenceContext& context, const Piece& piece, std::size_t left,
                            std::size_t right) const;
  std::size_t skip_outer_siblings(const Piece& piece, std::size_t begin, std::size_t right) const;
  std::size_t skip_earlier_blocks(const SequenceContext& context, const Piece& piece,
                                  std::size_t right) const;
  StateHash put_piece(const SequenceContext& context, const Place& place, const Piece& piece);
  StateHash remove_piece(const SequenceContext& context, const Place& place, std::uint32_t count,
                         Visit visit);
  // The elements that may be forgotten now; `pending` when others may be later.
  ElementRanges forgettable(const std::vector<Sequence>& stable, Kept kept,
                            std::span<const ElementId> named, bool& pending) const;
  // Returns whether it settled any; `pending` when others may be settled later.
  bool settle(const std::vector<Sequence>& stable, bool& pending);

  RemovalNotes removals_;
};

using TextSequence = Sequenced<std::string>;
extern template class RunFinder<std::string>;
extern template class RunTree<std::string>;
extern template class Sequenced<std::string>;

}  // namespace rejoin
