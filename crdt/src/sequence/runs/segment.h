// The parts in which a long sequence is stored and loaded (docs/internals/sequence.md#segments).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "writers/element_id.h"

namespace rejoin {

struct ElementCounts {
  std::size_t live = 0;
  std::size_t total = 0;
  std::size_t extent = 0;  // bytes of text, or values
  std::size_t wide = 0;    // live elements that are two units of UTF-16

  ElementCounts& operator+=(const ElementCounts& other) {
    live += other.live;
    total += other.total;
    extent += other.extent;
    wide += other.wide;
    return *this;
  }
  ElementCounts& operator-=(const ElementCounts& other) {
    live -= other.live;
    total -= other.total;
    extent -= other.extent;
    wide -= other.wide;
    return *this;
  }
  friend bool operator==(const ElementCounts&, const ElementCounts&) = default;
};

// What the neighbours of a stretch of elements need to know about it. An id is the boundary if
// there is no such element.
struct Outline {
  ElementCounts counts;
  ElementId first;
  ElementId first_live;
  ElementId last_live;
  // The blocks of the first and last anchor: a settled element or a root, which names its block.
  ElementId first_block;
  ElementId last_block;
  bool opens_block = false;  // an element after the last anchor belongs to the block of the next
  bool starts_removed = false;
  bool ends_removed = false;
  bool has_moves = false;
  bool has_garbage = false;  // origins, removals or elements that stability makes unnecessary

  std::array<ElementId*, 5> ids() {
    return {&first, &first_live, &last_live, &first_block, &last_block};
  }
  bool has_anchor() const { return !first_block.is_boundary(); }
  friend bool operator==(const Outline&, const Outline&) = default;
};

// Stands for a segment that is not in memory.
struct SegmentSummary {
  struct Writes {
    std::uint32_t replica = 0;
    Sequence last = 0;          // its last insertion or removal
    Sequence first_living = 0;  // its first element that is not removed, or 0
  };

  Outline outline;
  std::size_t bytes = 0;  // an estimate of its memory when loaded
  // Sorted and disjoint ranges that begin and end with one of the ids, and may include others.
  std::vector<ElementRange> elements;
  std::vector<ElementRange> origins;  // of the elements that are not settled
  std::vector<Writes> writes;

  // Calls `visit` with every replica number, as a reference, and its greatest sequence there.
  template <class Visit>
  void for_each_dot(Visit visit) {
    for (ElementId* id : outline.ids()) {
      if (!id->is_boundary()) visit(id->replica, id->sequence);
    }
    for (std::vector<ElementRange>* ranges : {&elements, &origins}) {
      for (ElementRange& range : *ranges) visit(range.id.replica, range.end().sequence - 1);
    }
    for (Writes& of : writes) visit(of.replica, of.last);
  }
  // Clocks are by replica number.
  bool has_write_beyond(const std::vector<Sequence>& clock) const;
  bool has_element_within(const std::vector<Sequence>& clock) const;
  bool has_living_element_within(const std::vector<Sequence>& clock) const;
};

// A segment, as its directory lists it.
struct SegmentEntry {
  std::uint64_t number = 0;
  bool is_directory = false;
  SegmentSummary summary;  // as last stored
};

// A segment holds elements, or is a directory of other segments. In the tree of runs, a loaded
// segment of elements has consecutive leaves. A segment that is not loaded has one leaf without
// runs, a stub, and the tree still counts its elements.
struct Segment : SegmentEntry {
  bool is_loaded = false;
  bool is_changed = false;
  std::uint8_t depth = 0;      // when it was read
  void* leaf = nullptr;        // the first one; only the tree uses it
  std::uint64_t saved_in = 0;  // the checkpoint that has its last change
  std::uint64_t removals = 0;  // stored with it
  std::vector<std::unique_ptr<Segment>> children;
};

// What a tree of runs needs from its segments. Loading throws LoadError and then changes nothing.
// It moves no run that is in memory.
class SegmentLoader {
 public:
  virtual ~SegmentLoader() = default;

  bool is_partial() const { return stubs_ > 0; }
  virtual void load(Segment& stub) = 0;
  // Loads the stub that may have the lowest of these ids. Returns false if none may have any.
  virtual bool load_lowest(ElementRange ids) = 0;
  // Called between the steps of a long scan. It may evict segments, and move all runs.
  virtual void relieve() = 0;

 protected:
  std::size_t stubs_ = 0;
};

}  // namespace rejoin
