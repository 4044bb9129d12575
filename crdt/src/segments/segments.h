// Stores, loads and evicts the segments of one sequence (docs/internals/sequence.md#segments).
//
// The removals of an element are stored in its segment, and are in memory exactly if it is. Those
// of elements that are not here, and all pins, are stored in the head.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "cells/cell_codec.h"
#include "segments/segment_cache.h"

namespace rejoin {

class Segments final : public SegmentLoader {
 public:
  using Sink = std::function<void(Document::StoredCell)>;

  static Segments* of(const Node& node);  // null if it has none
  // For a node without elements, from its stored head. Throws LoadError.
  static void open(SegmentCache& cache, Node& node, std::string key, DecodedCell& head);
  // For a sequence that was stored as one cell. save() divides it.
  static Segments& begin(SegmentCache& cache, Node& node, std::string key);
  // The reverse, when all is loaded. It destroys this object, and returns the keys to delete.
  std::vector<std::string> dissolve();

  Segments(SegmentCache& cache, Node& node, std::string key);
  ~Segments() override;
  Segments(const Segments&) = delete;
  Segments& operator=(const Segments&) = delete;

  const SegmentSummary& summary() const { return root_.summary; }  // as last stored
  std::uint64_t saved_in() const { return root_.saved_in; }
  bool has_garbage() const;

  // ---- Loading and evicting (segments.cpp) ----
  void load(Segment& stub) override;
  bool load_lowest(ElementRange ids) override;
  void relieve() override;
  std::size_t evict();   // all that is durable; returns how much that was
  void evict_removed();  // segments without live elements, if they take much

  // ---- Saving (saving.cpp) ----
  // Passes the changed segments to `sink`, and returns the head, without the entries and tombstones
  // of its cell. Returns nothing if the sequence is short enough to be dissolved.
  std::optional<DecodedCell> save(std::uint64_t checkpoint, const Sink& sink);
  void mark_all_changed();  // when all is loaded

 private:
  using Children = std::vector<std::unique_ptr<Segment>>;
  using RemovalsBySegment = std::unordered_map<const Segment*, SequenceRemovals>;  // not iterated

  template <class Use>
  void with_tree(Use use) const {
    list_ != nullptr ? use(*list_) : use(*text_);
  }
  // Visits `top` and what is below it in memory, each directory before its children.
  static void for_each(Segment& top, FunctionRef<void(Segment&)> visit);
  RemovalsBySegment distribute_removals() const;
  static void note_pruning(Segment& segment, const RemovalsBySegment& removals);
  void lay_out();
  void recount();
  void count(std::size_t bytes, std::size_t stubs);

  DecodedCell read(const Segment& stub) const;
  void install(Segment& stub, DecodedCell cell);
  static void adopt_children(Segment& directory, std::vector<SegmentEntry> entries);
  bool is_evictable(const Segment& segment) const;
  std::size_t evict_where(FunctionRef<bool(const Segment&)> is_chosen);
  void unload_directories(Segment& directory);

  void retire(const Segment& segment);
  bool drop_empty(Segment& directory, Children& dropped);
  void weigh(Segment& segment, const RemovalsBySegment& removals) const;
  void reshape(Segment& directory, const RemovalsBySegment& removals);
  void divide_elements(std::unique_ptr<Segment> segment, const RemovalsBySegment& removals,
                       Children& out);
  void divide_directory(std::unique_ptr<Segment> directory, Children& out) const;
  void reshape_root();
  std::size_t fanout() const;
  DecodedCell contents_of(const Segment& segment, RemovalsBySegment& removals) const;
  bool write(Segment& segment, RemovalsBySegment& removals, std::uint64_t checkpoint,
             const Sink& sink);

  SegmentCache& cache_;
  const std::string key_;
  const Type type_;
  ListSequence* list_ = nullptr;  // one of these two owns this object
  TextSequence* text_ = nullptr;
  std::list<Segments*>::iterator place_;

  Segment root_;  // a directory that is stored in the head
  std::uint64_t last_number_ = 0;
  std::vector<std::uint64_t> retired_;  // stored segments that are gone
  std::size_t bytes_ = 0;               // in memory
  std::size_t streamed_bytes_ = 0;      // since the last eviction
};

}  // namespace rejoin
