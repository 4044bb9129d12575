// Items: copying their indexed parts out of a document, and deriving index data from the copy.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "rejoin/crdt/excerpt.h"
#include "search/index/keys.h"
#include "search/index/layout.h"

namespace rejoin::node::search {

// The part of an item that contains what a selector selects. Taking it is quick, so that writers
// wait only briefly.
struct Part {
  std::variant<std::monostate, Value, Excerpt> content = {};
  std::size_t steps_taken = 0;

  std::optional<nlohmann::json> select(const Selector& selector) const;  // without wildcards
  std::size_t bytes() const;
};

struct IndexData {
  std::vector<std::string> terms;  // sorted and unique
  std::string text;
  std::vector<float> vectors;  // each of length 1 or 0
  std::string problem;         // why the embeddings were rejected
};

struct ItemCopy {
  std::string key;
  std::vector<Part> parts;  // one for each of Layout::sources

  std::int64_t digest() const;
  IndexData index_data(const Layout& layout) const;
};

// An item in a document. Valid until the document changes.
class ItemView {
 public:
  static std::optional<ItemView> at(const Document& document, const Place& place);
  // Copies the elements of the list or log at `place`, if there is one.
  static std::vector<ItemCopy> copy_elements(const Document& document, const Place& place,
                                             const Layout& layout);

  Part part(const Selector& selector) const;
  ItemCopy copy(std::string key, const Layout& layout) const;

 private:
  struct Cell {
    View view;
    std::optional<MapView> map = {};
  };
  explicit ItemView(std::variant<Value, Cell> content) : content_(std::move(content)) {}
  static std::optional<ItemView> child(const MapView& map, std::string_view name);
  static ItemView element(const ListView& list, std::size_t position, Value value);

  std::variant<Value, Cell> content_;
};

MapView map_at(const Document& document, std::span<const std::string> names);

// Scales a vector to length 1. Returns the reason if it is invalid, and otherwise an empty string.
std::string normalize(std::span<float> vector, std::size_t dimensions);

}  // namespace rejoin::node::search
