// Elements in their order: how many there are and where each one is, and nothing of why they stand
// there.
//
// Elements that one replica typed on are kept as one run. Runs stand in the leaves of a B+tree
// whose inner nodes count elements; contents stand beside them, one buffer a leaf; an index finds
// an element's leaf by its id. A local edit costs O(log n), near the last one less.
//
// If the sequence has segments (segment.h), whatever reads runs loads them, and may throw
// LoadError.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "sequence/runs/id_index.h"
#include "sequence/runs/run.h"
#include "sequence/runs/segment.h"
#include "values/function_ref.h"

namespace rejoin {

// The tree, and what can be found in it.
template <class Buffer>
class RunFinder {
 public:
  using Slice = typename SequenceContent<Buffer>::Slice;

  // Part of a run, or a run to insert.
  struct Piece {
    ElementId id;  // of its first element
    std::uint64_t count = 0;
    ElementId left;
    ElementId right;
    bool live = true;
    bool away = false;
    bool holder = false;
    bool settled = false;
    Slice content;
  };
  using Visit = FunctionRef<void(const Piece&)>;
  // The first `n` elements of a piece, and the others.
  static Piece first_of(const Piece& piece, std::uint64_t n);
  static Piece rest_of(const Piece& piece, std::uint64_t n);

  RunFinder();
  ~RunFinder();
  RunFinder(const RunFinder&) = delete;
  RunFinder& operator=(const RunFinder&) = delete;

  std::size_t live_count() const { return root_sums_.live; }
  std::size_t total_count() const { return root_sums_.total; }
  bool empty() const { return root_sums_.total == 0; }
  std::size_t extent() const { return root_sums_.extent; }  // bytes of text, number of values
  std::size_t utf16_count() const { return root_sums_.live + root_sums_.wide; }

  // Live elements [index, index + count), piece by piece; the bounds must hold.
  void for_each_live(std::size_t index, std::size_t count, Visit visit) const;
  // All pieces in order.
  void for_each_piece(Visit visit) const;
  // The same, with only one leaf at a time in memory while the segments are streamed.
  void stream_pieces(Visit visit) const;
  // The pieces beyond `base` (by replica index), in order. Costs in proportion to their leaves.
  void for_each_piece_since(const std::vector<Sequence>& base, Visit visit) const;
  // How many of [id, id + count) are absent before the first that is here.
  std::uint64_t absent(ElementId id, std::uint64_t count) const;
  bool contains(ElementId id) const { return find(id).leaf != nullptr; }
  bool is_live(ElementId id) const;
  // The same for an element that may be away; never for a holder.
  bool lives(ElementId id) const;
  // How many elements stand before one that is here, removed ones included, and how many of them
  // live. O(log n).
  struct Standing {
    std::size_t rank;
    std::size_t live_before;
    bool live;  // the element itself
  };
  std::optional<Standing> standing(ElementId id) const;

  // ---- Segments ----
  using IsWanted = FunctionRef<bool(const SegmentSummary&)>;
  SegmentLoader* loader() const { return loader_.get(); }  // null if it has no segments
  bool is_partial() const { return loader_ && loader_->is_partial(); }
  void load_where(IsWanted is_wanted) const;
  void load_elements(ElementRange ids) const;
  // The piece from an element on, up to the end of its run, but at most `count` elements.
  std::optional<Piece> piece_at(ElementId id, std::uint64_t count) const;
  // These load nothing.
  void for_each_stub(FunctionRef<void(const SegmentSummary&)> visit) const;
  void for_each_resident_piece(Visit visit) const;
  void for_each_resident_piece_since(const std::vector<Sequence>& base, Visit visit) const;
  void for_each_piece_in(const Segment& segment, Visit visit) const;
  std::uint64_t absent_in_memory(ElementId id, std::uint64_t count) const;
  // Divides the ids into parts, each with its segment, or with null if it is not in memory.
  void for_each_segment_of(ElementRange ids, FunctionRef<void(Segment*, ElementRange)> visit) const;
  // Visits the pieces from a rank to the end of their segment, unless that is a stub that is not
  // wanted. Returns the rank after it.
  std::size_t visit_segment_at(std::size_t rank, IsWanted is_wanted, Visit visit) const;

  // What is wrong, or null. Every id must be within `clock`.
  const char* check(const std::vector<Sequence>& clock) const;

 protected:
  struct Leaf;
  struct Inner;
  // Where an element is, or goes.
  struct Place {
    Leaf* leaf = nullptr;
    std::uint32_t slot = 0;    // of the run; the number of runs at the leaf's end
    std::uint32_t offset = 0;  // elements of the run before the place
  };
  struct Node {
    Inner* parent = nullptr;
    std::uint16_t slot = 0;  // in the parent
    std::uint16_t count = 0;
    bool is_leaf = false;
  };
  using Sums = ElementCounts;
  static constexpr std::size_t children_max = 24;

  Sums& sums_of(const Node* node) {
    return node->parent == nullptr ? root_sums_ : node->parent->sums[node->slot];
  }
  const Sums& sums_of(const Node* node) const {
    return node->parent == nullptr ? root_sums_ : node->parent->sums[node->slot];
  }

  Place find_live(std::size_t index, std::size_t& leaf_start) const;
  // The same, with the cursor set there.
  Place go_to_live(std::size_t index);
  Place find(ElementId id) const;       // leaf null when it is not here
  Place find_in_memory(ElementId id) const;
  Leaf* leaf_with(ElementId id) const;  // if any has it
  // Of the element before which `rank` others stand. The leaf may be a stub; `rank` becomes the
  // number of elements before it in the leaf.
  Leaf* leaf_at(std::size_t& rank) const;
  Place find_rank(std::size_t rank) const;
  Place place_behind(std::size_t count) const;  // so many elements
  std::size_t leaf_rank(const Leaf* leaf) const;
  // The number of elements, removed ones included, before a place.
  std::size_t rank(const Place& place) const;
  Leaf* edge_leaf(bool last) const;
  Place last_place() const;  // behind the last element, where there is one
  // The nearest live elements before and from a place on; boundary when there is none.
  ElementId live_before(const Place& place) const;
  ElementId live_from(const Place& place) const;
  ElementId next_id(const Place& place) const;  // boundary at the end
  void look_at(ElementId id, Visit visit) const;

  void destroy(Node* node);
  const char* check_node(const Node* node, const Sums& sums, const Leaf*& expected) const;

  Node* root_;
  Sums root_sums_;
  IdIndex<Leaf> index_;  // empty while there is one leaf
  std::unique_ptr<SegmentLoader> loader_;

  // Where the last local edit was: a leaf that begins at the live index `leaf_start`, and in it a
  // run that begins `run_start` live elements later.
  struct Cursor {
    Leaf* leaf = nullptr;
    std::size_t leaf_start = 0;
    std::uint32_t slot = 0;
    std::size_t run_start = 0;
    std::size_t unit = 0;  // where the run's contents begin
  };
  Cursor cursor_;
};

// How it changes.
template <class Buffer>
class RunTree : public RunFinder<Buffer> {
  using Finder = RunFinder<Buffer>;

 public:
  using Finder::for_each_piece;
  using typename Finder::Piece;
  using typename Finder::Slice;

  // Undo insertions and removals.
  void erase(ElementId id, std::uint64_t count);
  void restore(ElementId id, std::uint64_t count, Slice content);

  // ---- For the loader (run_tree_segments.h) ----
  // `all` becomes the segment of all elements. It may be a stub only if there are none.
  void attach(std::unique_ptr<SegmentLoader> loader, Segment& all);
  void detach();  // when all is loaded
  // Replace a stub, which is marked as loaded by now, by the stubs of its children or by its
  // pieces.
  void expand(Segment& directory);
  void fill(Segment& segment, std::span<const Piece> pieces);
  // Moves the elements from `first` to the end of their segment into `rest`.
  void cut(ElementId first, Segment& rest);
  void concatenate(Segment& segment, Segment& next);
  // Rebuilds the tree from these segments, which are in order: stubs, and loaded ones of elements.
  void lay_out(std::span<Segment* const> segments);

 protected:
  using Finder::children_max;
  using Finder::cursor_;
  using Finder::edge_leaf;
  using Finder::find;
  using Finder::index_;
  using Finder::loader_;
  using Finder::root_;
  using Finder::root_sums_;
  using Finder::sums_of;
  using typename Finder::Inner;
  using typename Finder::Leaf;
  using typename Finder::Node;
  using typename Finder::Place;
  using typename Finder::Sums;

  void add_sums(Node* node, const Sums& sums);
  void subtract_sums(Node* node, const Sums& sums);
  // Lengthens the run at the cursor when an insertion at the place goes on there; false when it
  // does not.
  bool type_on(const Place& place, ElementId right, ElementId id, std::uint32_t count,
               Slice content);
  static Run run_of(const Piece& piece);
  void put_run(Place place, Run run, Slice content);
  // Calls each(run, content) for parts of a run that are short enough.
  template <class Each>
  static void in_short_runs(Run run, Slice content, Each each);
  // Puts pieces, none of which is here, at the end of an empty sequence.
  void append(std::span<const Piece> pieces);
  void put_short_run(Place place, const Run& run, Slice content);
  // Makes `extra` free slots and room in the buffer of the leaf; gives the place as it is then.
  Place make_room(Place place, std::size_t extra);
  void split_leaf(Leaf* leaf, std::size_t at);
  void add_sibling(Node* node, Node* fresh, const Sums& moved);
  // Divides the run at the place, which becomes the beginning of a run.
  Place split_run(Place place);
  void open_slot(Leaf* leaf, std::size_t slot);
  void close_slot(Leaf* leaf, std::size_t slot);
  void merge_with_next(Leaf* leaf, std::size_t slot);
  // Removes `count` elements of one live run from the place on.
  void mark_removed(Place place, std::uint32_t count);
  // Isolates the run that holds [id, id + count) or its beginning; gives its place.
  Place isolate(ElementId id, std::uint64_t& count);
  // Has `change` change the state of the run of an element that is not live.
  template <class Change>
  void change_state(ElementId id, Change change);
  // Puts all runs into leaves that are full.
  void rebuild();
  void changed_at(const Place& place);
  Leaf* add_leaf_behind(Leaf* leaf);
  // Gives an empty leaf to a segment. Returns the segment's last leaf.
  Leaf* put_segment(Leaf* leaf, Segment& segment, std::span<const Piece> pieces);
  void relabel(Leaf* leaf, Segment& segment);  // up to the end of the leaf's segment

  bool unpruned_ = false;  // something changed since the last look for what to forget
  // Where runs go instead of the index, while many come.
  std::vector<typename IdIndex<Leaf>::Range>* unindexed_ = nullptr;
};

}  // namespace rejoin
