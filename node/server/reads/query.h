// A question about one path, as `read` and the conditions of `apply` ask it (docs/reference/commands.md).
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "doors/requests/json_fields.h"
#include "doors/requests/named_path.h"

namespace rejoin::node {

// Elements [from, to); negative ones count from the end.
struct Slice {
  std::int64_t from = 0;
  std::int64_t to = std::numeric_limits<std::int64_t>::max();

  std::pair<std::size_t, std::size_t> within(std::size_t size) const;
  friend bool operator==(const Slice&, const Slice&) = default;
};

struct Query {
  enum class As {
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
    budget
  };

  NamedPath path;  // through maps
  As as = As::value;
  Slice slice;
  // Of a map's children.
  std::string prefix;
  std::optional<std::string> after, before;
  std::unique_ptr<Query> each;

  bool picks_children() const { return !prefix.empty() || after || before || each; }
};

// Takes a query's fields, and leaves the others.
Query query_of(JsonFields& fields);
// A path, or an object with a query's fields. `what` names it in errors.
Result<Query> parse_query(const nlohmann::json& json, std::string what);

}  // namespace rejoin::node
