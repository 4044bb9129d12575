// Joins the sequence of a copy into a document in steps of bounded memory
// (docs/internals/sequence.md#merging-segments).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "copies/stored_sequence.h"
#include "store/store.h"

namespace rejoin {

// Replica numbers and clocks are those of the document. Functions throw LoadError, and may then be
// called again.
class SequenceMerge {
 public:
  struct Terms {
    std::vector<Sequence> ours;  // without the copy
    std::vector<Sequence> theirs;
    std::vector<Sequence> collected;  // the element floor of the copy
    std::vector<Sequence> removed;    // if not empty, the copy has no live element within it
    bool is_complete = false;         // the copy has all segments, not only those with new writes
    bool may_have_settled = false;    // elements that are new here
    bool is_rebase = false;
    std::size_t removed_min = 0;  // of a rebase
  };
  enum class Method : std::uint8_t {
    by_origins,  // no new element is settled
    new_blocks,  // the two have no element in common
    adoption,    // the sequence takes the copy's elements and order, and keeps its own removals
    in_memory,   // the steps only remove, and leave the elements to the caller
  };

  static Method choose(const Node& node, const StoredSequence& copy, const Terms& terms);
  // `withdrawn` are elements to be removed although the copy has no removals for them.
  SequenceMerge(StoredSequence copy, Method method, const Terms& terms,
                std::vector<ElementRange> withdrawn);

  // Works until it has loaded or read about `bytes`. Returns true at the end.
  bool advance(Store& store, NodeIndex index, const Terms& terms, std::size_t bytes);
  // What remains to be joined then: the cell, with the elements that the steps have not handled.
  DecodedCell rest(const Terms& terms, std::size_t bytes_max) const;
  bool leaves_elements() const { return method_ == Method::in_memory; }

 private:
  template <class Tree>
  class Worker;
  struct Part {
    std::uint64_t number = 0;  // of a segment, or 0 for the head
    ElementId next_block;      // of the first anchor after it
  };

  const StoredSequence copy_;
  const Method method_;
  std::vector<ElementRange> withdrawn_;
  std::optional<std::size_t> judged_;  // elements of the document; nothing after the last

  std::deque<Part> parts_;      // that remain in this pass
  std::vector<Part> deferred_;  // have an element whose origin was not here yet
  bool has_inserted_ = false;   // in this pass
  bool ignores_origins_ = false;

  // The present part. Its pieces come first, then its removals.
  Part part_;
  DecodedSequence contents_;
  std::vector<std::size_t> order_;  // of the pieces
  std::vector<ElementId> blocks_;   // for each piece, that of the first anchor from there on
  std::size_t item_ = 0;
  std::uint64_t offset_ = 0;  // elements of the item that are done
  bool is_deferred_ = false;

  ElementId previous_;  // in the order of the copy
  ElementId block_;
  std::map<ReplicaIndex, Sequence> last_writes_;
};

}  // namespace rejoin
