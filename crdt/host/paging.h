// Paged documents: storage holds the cells, and memory holds a cache of them
// (docs/internals/larger-than-memory.md).
//
// A paged document loads a subtree when it is first used. Reading a document that has evicted cells
// may therefore change it, and needs exclusive access or a ReadGate.
#pragma once

#include <bitset>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/document.h"
#include "rejoin/crdt/load_error.h"

namespace rejoin {

using StoredCells = std::vector<Document::StoredCell>;

// What a read returns instead of waiting for the disk.
inline Error not_cached() { return make_error(ErrorCode::busy, "not cached"); }

// The stored cells of one document, as of its last durable checkpoint or a later one.
class CellSource {
 public:
  using Visitor = std::function<bool(std::string_view key, std::string_view bytes)>;

  virtual ~CellSource() = default;

  // Visits the cells whose keys are not less than `from`, in key order, until `visit` returns
  // false. `visit` must not use the source.
  virtual Status scan(std::string_view from, const Visitor& visit) = 0;
  // Like scan(), but fails instead of waiting for the disk or for another thread.
  virtual Status scan_cached(std::string_view /*from*/, const Visitor& /*visit*/) {
    return not_cached();
  }
};

// Runs `work`, and returns its LoadError if it throws one.
template <class Work>
Status catch_load_error(const Work& work) {
  try {
    work();
  } catch (const LoadError& failure) {
    return failure.error();
  }
  return {};
}

// Lets threads read a paged document together, until one of them has to load cells.
class ReadGate {
 public:
  virtual ~ReadGate() = default;
  // Returns when each other reader has finished or waits here. They then wait until the caller's
  // read ends. The result is false if that was so already; otherwise, others may have loaded cells
  // meanwhile. It may throw LoadError instead of waiting.
  virtual bool exclude_others() = 0;
  virtual bool are_others_waiting() = 0;
};

// The settings and the memory use that all paged documents of a node share.
struct CellCache {
  std::size_t bytes_max = std::size_t{128} << 20;  // the host evicts down to this
  std::size_t load_bytes_max = SIZE_MAX;           // that one operation may load
  std::size_t unit_bytes_max = 64u << 10;          // a larger map or sequence loads in parts
  std::size_t journal_keys_min = 256;

  std::size_t bytes = 0;         // an estimate of what is in memory
  std::size_t loaded_bytes = 0;  // by the current operation; the host resets it
  std::size_t partial_maps = 0;  // or sequences, with evicted parts; 0: no read can load anything
  std::uint64_t loads = 0;
  std::uint64_t evictions = 0;

  ReadGate* gate = nullptr;  // null if each reader has exclusive access
};

struct Paging {
  std::shared_ptr<CellSource> source;
  std::shared_ptr<CellCache> cache;
};

// ---- Opening ----

// For an empty document of which nothing is stored.
void start_paging(Document& document, const Paging& paging);
// Loads the header and the root into an empty document. `not_found` if the source
// has no index for this header. `predecessor` is a document that this one is about to replace,
// and whose CellHandles must remain valid.
Status open_paged(Document& document, std::string_view header, const Paging& paging,
                  const Document* predecessor = nullptr);
// Loads the rest of a document that was just opened, and verifies its state hash.
Status preload(Document& document);
// Reads and verifies all stored cells in bounded memory, and passes their index to `write` in
// parts, each with the number of cells that it covers. A cell without bytes is to be deleted. The
// index is valid only after the last part.
using WriteIndexPart = std::function<Status(StoredCells index, std::size_t cells)>;
Status build_index(std::string_view header, const std::optional<StateHash>& hash,
                   const Paging& paging, const WriteIndexPart& write);
// Index cells are stored among a document's cells. Document::load_cell() does not accept them.
bool is_index_key(std::string_view key);

// ---- Segments ----

// A paged document stores a long list, log or text as a head, which lists segments, and those
// segments. Document::load_cell() accepts them.
bool lists_segments(std::string_view bytes);
bool is_segment_key(std::string_view key);
std::string_view without_segment(std::string_view key);  // the key of its sequence, or itself
// Replaces each head among `cells` by one cell with all of its elements, and removes the segments.
Status join_segments(StoredCells& cells);

// ---- Subtree removals ----

// A paged document stores most subtree removals with their cells.
bool has_removals(std::string_view bytes);

// ---- Loading ahead ----

// Loads evicted subtrees in three steps, so that the slow one needs no access to the document.
class Prefetch {
 public:
  // Each prefetch descends through one large map. After so many for the same paths, the caller
  // loads on demand, so that evictions and checkpoints cannot delay it for ever.
  static constexpr int rounds_max = 4;

  // Requests the first evicted subtree on a path, with all types of its names, or on each path that
  // an event writes.
  void add(const Document& document, const Path& path);
  void add(const Document& document, const Event& event);

  // Reads the requested cells, on any thread. It stops when they would take much of the cache.
  void read();
  // Returns true if that was possible without waiting, or if nothing was requested.
  bool read_cached();

  // Puts the subtrees that were read into the document, unless they may have changed meanwhile.
  // Returns true if the same paths may need another prefetch: for that reason, or because a
  // subtree is a large map whose children load separately.
  Result<bool> install(const Document& document);

 private:
  void add(const Document& document, std::span<const Step> steps, bool of_all_types);
  Status read(bool may_wait);

  std::shared_ptr<CellSource> source_;
  std::uint64_t checkpoint_ = 0;  // the durable one at the time of the requests
  std::size_t bytes_max_ = 0;
  std::size_t unit_bytes_max_ = 0;
  std::map<std::string, std::optional<StoredCells>> units_;  // by key
  std::map<std::string, std::bitset<32>> maps_;              // with the types of their children
  Status outcome_;
};

// These load most of what the named operation would load, and change nothing else. They need
// exclusive access, and throw LoadError.
void read_ahead_of_garbage(const Document& document, const Clock& stable,
                           std::size_t removed_min);  // load_garbage()
void read_ahead_of_expiry(const Document& document,
                          std::chrono::milliseconds wall_time);  // set_time(), collect_expired()
void read_ahead_of_join(const Document& document, const Delta& delta);

// ---- Checkpoints ----

// Completes a checkpoint that consists of `header` and `dirty_cells`. Returns the index cells,
// which must be stored atomically with it.
StoredCells take_index_changes(Document& document, const std::string& header,
                               const StoredCells& dirty_cells);
// That checkpoint is durable, and the source shows it. Does nothing if none is pending.
void confirm_checkpoint(Document& document);
// The header of the checkpoint that the source shows. Unset while another one is pending.
std::optional<std::string> stored_header(const Document& document);
// The next checkpoint removes the keys of deleted cells from the index.
Status forget_deleted_keys(Document& document);

// ---- Memory ----

bool is_paged(const Document& document);
bool has_evicted(const Document& document);
bool has_unsaved(const Document& document);  // whether a checkpoint would let more be evicted
// The subtree removals that are in memory.
std::size_t uncollected_removals(const Document& document);
std::size_t resident_bytes(const Document& document);
// From now on the document updates the counters of this cache. The caller moves its share of them.
void count_in(Document& document, std::shared_ptr<CellCache> cache);
// Of the cells that the next checkpoint deletes. The document need not be paged.
std::size_t deleted_key_bytes(const Document& document);
// Evicts about `bytes` of the least recently used subtrees, and returns how much that was. No
// transaction may be open, and views become invalid.
std::size_t evict(Document& document, std::size_t bytes);

bool has_stored_garbage(const Document& document);
// Loads the next few cells whose tombstones `stable` includes, for Document::prune(). Returns false
// if there are none. `removed_min` is as for Document::forget_elements().
Result<bool> load_garbage(Document& document, const Clock& stable, std::size_t removed_min = 0);

// ---- Copying ----

// Estimates of what must be in memory for Document::whole() and for delta_since(base). The second
// stops counting beyond `enough`, and may load that much.
std::size_t total_bytes(const Document& document);
std::size_t backlog_bytes(const Document& document, const Clock& base, std::size_t enough);

// Applied in order to an empty store, the pages of a document reproduce one of its checkpoints,
// although it changes meanwhile.
struct CopyPage {
  std::string after;      // the position that was asked for
  bool restarts = false;  // earlier pages are void
  StoredCells cells;
  std::string position;  // of the next page
  std::string header;    // of the checkpoint; empty except in the last page
  // Estimates in the units of total_bytes(): the cells up to `position`, and all of them.
  std::uint64_t passed = 0;
  std::uint64_t total = 0;

  std::string encoded() const;
  static Result<CopyPage> decode(std::string_view bytes);
};

// `position` is empty for the first page. `not_found` before the first checkpoint.
Result<CopyPage> copy_page(const Document& document, const std::string& position,
                           std::size_t bytes);
// Joins a complete copy, opened with open_paged(), into `document`. It costs what `document` has
// and the copy lacks, and `document` then uses the copy's source. A failure changes only `copy`.
Status adopt_copy(Document& document, Document copy);

}  // namespace rejoin
