// Which type of the document JSON is written to.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>

#include "rejoin/crdt/document.h"

namespace rejoin {

// {"tree": [...]}, as a tree is exported.
bool is_tree(const nlohmann::json& wanted);

// The type under which `wanted` is written to a child that is shown with type `shown`.
Type type_for(const nlohmann::json& wanted, std::optional<Type> shown);

}  // namespace rejoin
