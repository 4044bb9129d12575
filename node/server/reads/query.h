// A question about one path, as `read` and the conditions of `apply` ask it
// (docs/reference/commands.md).
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/named_path.h"
#include "server/requests/fields.h"

namespace rejoin::node {

// Elements [from, to); negative ones count from the end.
struct Slice {
  std::int64_t from = 0;
  std::int64_t to = std::numeric_limits<std::int64_t>::max();

  std::pair<std::size_t, std::size_t> within(std::size_t size) const;
  friend bool operator==(const Slice&, const Slice&) = default;
};

struct Query {
  enum class As {  // in the order of the type "query" in requests/schema.cpp
    value,
    type,
    size,
    names,
    expiry,
    spans,
    rights,
    turns,
    context,
    workflow,
    decisions,
    budget,
    score,
    rank
  };

  NamedPath path;  // through maps
  As as = As::value;
  Slice slice;
  // Of a map's children.
  std::string prefix;
  std::optional<std::string> after, before;
  std::unique_ptr<Query> each;
  // Of a sorted set. The bounds of the scores are inclusive, and apply before the slice.
  std::optional<Value> member;
  std::optional<double> min, max;

  bool picks_members() const { return member || min || max; }
  bool picks_children() const { return !prefix.empty() || after || before || each; }
};

// These throw RequestError.
Query query_of(const Fields& fields);                              // of a query or a condition
Query parse_query(const nlohmann::json& json, Fields::Name name);  // a path or a query

}  // namespace rejoin::node
