// The cells in which a paged document describes its other cells (docs/internals/formats.md). In an
// index key, a zero byte takes the place of a step's type.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "formats/cell_source.h"
#include "host/paging.h"
#include "nodes/node.h"

namespace rejoin {

// The memory of a node without its content, and an estimate of that content without segments.
inline constexpr std::size_t node_overhead_bytes = sizeof(Node) + 40;
inline constexpr std::size_t subtree_removal_bytes = 256;
inline constexpr std::size_t sequence_overhead_bytes = 512;
std::size_t content_size(const Node& node);
// Whether garbage collection will shrink the cell.
bool has_garbage(const Node& node);

// The size beyond which a node of this type is split, if it ever is. Most reads of a set need all
// of its elements, so it stays whole for longer.
inline std::size_t unsplit_bytes_max(Type type, const CellCache& cache) {
  constexpr std::size_t units_per_set = 32;
  if (type == Type::map) return cache.unit_bytes_max;
  const bool is_set =
      type == Type::set || type == Type::remove_wins_set || type == Type::sorted_set;
  return is_set ? units_per_set * cache.unit_bytes_max : SIZE_MAX;
}
inline bool can_split(Type type) { return unsplit_bytes_max(type, {}) != SIZE_MAX; }

// Further subtree removals are stored with their cells.
inline std::size_t header_removals_max(const CellCache& cache) {
  return cache.unit_bytes_max / subtree_removal_bytes;
}

// A split map has a summary, between its own cell and its children: its number of live cells.
std::string summary_key(std::string map_key);
Document::StoredCell summary_cell(std::string map_key, std::uint64_t live);

// Consecutive numbers of the entries of a queue; `end` is the next one.
struct EntryRange {
  std::uint64_t first = 1;
  std::uint64_t end = 1;
};

// The summary of the root.
struct RootSummary {
  StateHash header = {};  // hash_of() the only header with which the index is valid
  StateHash state = {};
  std::uint64_t live = 0;
  std::uint64_t touches = 0;
  std::uint64_t content_bytes = 0;
  bool had_bounded_counter = false;
  // Each checkpoint has a journal entry with its number. The last one is `journal.end - 1`.
  EntryRange journal = {};
  std::uint64_t journal_middle = 1;  // earlier entries are dropped next
  std::uint64_t journal_keys = 0;    // from the middle on
  std::uint64_t link = 0;            // a hash of all entries so far
  EntryRange garbage = {};

  // The seed of the hash records whether the index includes the expiries.
  static StateHash hash_of(std::string_view header, bool indexes_expiries) {
    return indexes_expiries ? hash_bytes(header, 1) : hash_bytes(header);
  }
  bool describes(std::string_view bytes) const {
    return header == hash_of(bytes, false) || header == hash_of(bytes, true);
  }
  Document::StoredCell cell() const;
  static RootSummary decode(std::string_view bytes);
};

// What one checkpoint changed.
struct JournalEntry {
  std::uint64_t previous_link = 0;
  std::uint64_t header = 0;  // a hash
  std::uint64_t bytes = 0;   // that its cells take in memory
  std::vector<LocalDot> advanced_from;
  std::vector<std::string> keys;  // sorted

  static std::string key(std::uint64_t number);
  std::string encoded() const;
  static JournalEntry decode(std::string_view bytes);
};

// Cells with tombstones that `clock` includes.
struct GarbageEntry {
  static constexpr std::size_t keys_max = 256;
  // A long key counts as several.
  static std::size_t weight_of(std::string_view key) { return 1 + key.size() / 128; }

  Clock clock;
  std::vector<std::string> keys;  // sorted

  static std::string key(std::uint64_t number);
  std::string encoded() const;
  static GarbageEntry decode(std::string_view bytes);
  // Appends entries for `keys` to a queue.
  static void append(const Clock& clock, std::vector<std::string> keys, EntryRange& queue,
                     StoredCells& out);
};

}  // namespace rejoin
