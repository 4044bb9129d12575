// Scalars, between JSON and documents, and the names by which JSON has what it has no form for.
#pragma once

#include <nlohmann/json.hpp>
#include <vector>

#include "rejoin/crdt/result.h"
#include "rejoin/crdt/value.h"

namespace rejoin {

inline constexpr const char* bytes_member = "$bytes";
inline constexpr const char* double_member = "$double";
inline constexpr const char* number_member = "$number";
inline constexpr const char* sorted_set_member = "$sorted_set";
inline constexpr const char* tree_member = "$tree";

// What becomes one value: no array, and no object but those of value_to_json().
bool is_scalar(const nlohmann::json& json);
// Of an array of scalars.
Result<std::vector<Value>> to_values(const nlohmann::json& array);

}  // namespace rejoin
