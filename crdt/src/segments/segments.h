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

#include "formats/cell_codec.h"
#include "host/paging.h"
#include "nodes/memos.h"

namespace rejoin {

class Segments;

// The loaded segments of all sequences of a document.
class SegmentCache {
 public:
  enum class Mode : std::uint8_t {
    limited,    // a load fails beyond CellCache::load_bytes_max
    preloaded,  // the operation has loaded what it needs, and cannot be undone
    streaming,  // long scans evict what they have passed, and lookups keep only what they find
  };
  // Sets the mode while it exists. The cache may be null.
  class Scope {
   public:
    Scope(SegmentCache* cache, Mode mode);
    ~Scope();
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    SegmentCache* cache_;
    Mode before_ = Mode::limited;
  };

  SegmentCache(Paging paging, const Writers& writers, Memos& memos);

  // A longer sequence is stored in segments, which aim at the second size.
  std::size_t unsegmented_bytes_max() const;
  std::size_t segment_bytes() const { return unsegmented_bytes_max() / 4; }

  void count_in(const std::shared_ptr<CellCache>& cache) { paging_.cache = cache; }
  bool has_stubs() const { return partial_sequences_ > 0; }
  std::size_t bytes() const { return bytes_; }
  // Evicts from the sequences that were used least recently. Returns how much that was.
  std::size_t evict(std::size_t bytes);
  // A checkpoint has become durable.
  void confirm(std::uint64_t checkpoint);

  // What has happened since the last call, in estimated bytes of memory.
  struct Saved {
    std::size_t written = 0;
    std::size_t added = 0;  // to the size of the document
    std::size_t removed = 0;
  };
  Saved take_saved();

 private:
  friend class Segments;

  // See ReadGate.
  bool exclude_readers() const;
  bool are_readers_waiting() const;

  Paging paging_;
  const Writers& writers_;
  Memos& memos_;
  Mode mode_ = Mode::limited;
  std::uint64_t durable_ = 0;
  std::list<Segments*> sequences_;  // the most recently used one is the last
  std::size_t partial_sequences_ = 0;
  std::size_t bytes_ = 0;
  Saved saved_;
};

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
