// The loaded segments of all sequences of a document.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>

#include "host/paging.h"

namespace rejoin {

class Memos;
class Segments;
class Writers;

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

}  // namespace rejoin
