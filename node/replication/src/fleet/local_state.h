// Values that a leaf keeps for itself, in local_space.
#pragma once

#include <optional>
#include <string_view>

#include "context.h"

namespace rejoin::node {

class LocalState : Part {
 public:
  struct Uses {
    Commits& commits;
    Spaces& spaces;
  };
  LocalState(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  std::optional<Value> get(std::string_view map, std::string_view name) const;
  // It becomes durable with or after everything that was written before.
  Status set(std::string_view map, std::string_view name, const Value& value);

 private:
  const Uses uses_;
};

}  // namespace rejoin::node
