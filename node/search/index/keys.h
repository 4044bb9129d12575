// Encodings whose byte order is the order of what they encode, so that every lookup is a range.
//
//   key    the names on an item's path, each escaped and terminated; for an element, 0xFF and its
//          position follow
//   term   a field's name and one of its values; no term is a prefix of another
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/path.h"
#include "rejoin/crdt/value.h"

namespace rejoin::node::search {

inline constexpr std::size_t field_name_bytes_max = 255;
// A longer string is indexed by this many bytes and its hash.
inline constexpr std::size_t ordered_bytes_max = 256;

struct Range {
  std::string low;
  std::string high;  // exclusive

  static Range with_prefix(const std::string& prefix);
  bool contains(std::string_view bytes) const { return low <= bytes && bytes < high; }
};

// The location of an item, or of a map above items.
struct Place {
  std::vector<std::string> names = {};
  std::optional<std::size_t> position = {};

  static Place of_key(std::string_view key);
  std::string key() const;
  std::string text() const;  // a path without types
  Path as_maps() const;
};

void append_escaped(std::string& key, std::string_view name);
void append_name(std::string& key, std::string_view name);
void append_position(std::string& key, std::size_t position);

std::string field_prefix(std::string_view field);
// Empty for NaN.
std::string term_of(std::string_view field, const Value& value);
// All terms of the same field and the same kind of value as `term`.
Range kind_range(std::string_view term);

// The sorted terms of an item, as its row stores them.
std::string pack_terms(std::span<const std::string> terms);
std::vector<std::string_view> unpack_terms(std::string_view packed);

}  // namespace rejoin::node::search
