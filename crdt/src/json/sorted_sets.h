// Sorted sets as JSON: {"$sorted_set": [{"member": ..., "score": ...}, ...]}.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <vector>

#include "rejoin/crdt/types/sorted_set.h"

namespace rejoin {

// Nothing unless the JSON has exactly that form, with distinct members. They may be in any order.
std::optional<std::vector<ScoredMember>> scored_members_of(const nlohmann::json& json);

// Writes only the differences.
Status write_sorted_set(SortedSetRef set, const std::vector<ScoredMember>& wanted);

}  // namespace rejoin
