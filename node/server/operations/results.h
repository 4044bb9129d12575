#pragma once

#include <nlohmann/json.hpp>
#include <vector>

#include "rejoin/crdt/path.h"

namespace rejoin::node {

// What an operation gives back, such as the element of a `pop`.
struct OperationResult {  // NOLINT(bugprone-exception-escape): making a null throws nothing
  nlohmann::json value;
  Path source = {};  // where content in it stood
};
using OperationResults = std::vector<OperationResult>;

}  // namespace rejoin::node
