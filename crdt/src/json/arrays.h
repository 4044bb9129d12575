// Plans the assignment of a JSON array to a list (docs/concepts/data-types.md, "Assigning arrays").
#pragma once

#include <cstddef>
#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "json/compare.h"

namespace rejoin {

// It concerns the elements between a common beginning and a common end.
struct ArrayEdit {
  std::size_t front = 0;               // the length of the common beginning
  std::vector<bool> is_kept;           // for each present element
  std::vector<ElementOrigin> origins;  // for each wanted element
  std::vector<std::size_t> updated;    // the wanted objects that are written into their origins

  bool inserts() const;
  bool removes() const;
  bool moves() const;
};

ArrayEdit plan_edit(const nlohmann::json& current, const nlohmann::json& wanted);
bool has_objects(const nlohmann::json& array);
// Whether two objects at one place are versions of each other. `is_alone`: nothing else was
// inserted or removed there.
bool is_update_of(const nlohmann::json& before, const nlohmann::json& after, bool is_alone);

}  // namespace rejoin
