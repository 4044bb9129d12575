// How a Redis stream is stored: a map with the greatest ID so far, and a map of entries.
//
// An entry's name is its ID, padded so that names sort as IDs do, followed by its writer. So two
// entries to which different nodes give the same ID are both kept.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redis/collections/collection.h"
#include "rejoin/crdt/types/key_order.h"

namespace rejoin::node::redis {

struct StreamId {
  std::uint64_t millis = 0;
  std::uint64_t sequence = 0;

  static constexpr StreamId max() { return {UINT64_MAX, UINT64_MAX}; }
  // "5-1", or "5" with the given sequence.
  static std::optional<StreamId> parse(std::string_view text, std::uint64_t default_sequence = 0);
  std::string to_string() const;
  std::optional<StreamId> next() const;
  std::optional<StreamId> previous() const;

  friend auto operator<=>(const StreamId&, const StreamId&) = default;
};

struct StreamEntry {
  StreamId id;
  std::vector<std::string> words;  // fields and values alternate
};

using EntryNames = std::vector<std::string>;

// A stream that may not fit into memory is read by names, and any other through an index of ranks.
class StreamView {
 public:
  explicit StreamView(const MapView& stream);

  StreamId last_id() const;  // also of an entry that has been deleted
  bool is_paged() const { return is_paged_; }
  std::size_t size() const;
  // The first or last `count` entries with IDs from `min` to `max`, in the order of their IDs.
  EntryNames first(StreamId min, StreamId max, std::size_t count = SIZE_MAX) const;
  EntryNames last(StreamId min, StreamId max, std::size_t count) const;
  std::vector<StreamEntry> entries(const EntryNames& names) const;

 private:
  Positions between(StreamId min, StreamId max) const;
  EntryNames names_at(Positions positions) const;

  MapView stream_;
  MapView entries_;
  KeyOrder order_;
  bool is_paged_;
};

// These throw WriteError.
void append_entry(MapRef stream, StreamId id, std::span<const std::string_view> words);
void remove_entry(MapRef stream, std::string_view name);
void set_last_id(MapRef stream, StreamId id);

}  // namespace rejoin::node::redis
