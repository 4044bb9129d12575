// Writes described in JSON: the `ops` of the admin command `apply` (docs/reference/commands.md).
#pragma once

#include <nlohmann/json.hpp>
#include <vector>

#include "rejoin/crdt/transaction.h"

namespace rejoin::node {

// What an operation gives back, such as the element of a `pop`.
struct OperationResult {  // NOLINT(bugprone-exception-escape): making a null throws nothing
  nlohmann::json value;
  Path source = {};  // where content in it stood
};
using OperationResults = std::vector<OperationResult>;

// Runs operations ([{"op": "set", "path": ...}, ...]) in the transaction, up to the first that
// fails. `invalid_argument` for an operation or field that is unknown, missing or of the wrong
// type.
Status apply_operations(Transaction& transaction, const nlohmann::json& operations);
Status apply_operations(Transaction& transaction, const nlohmann::json& operations,
                        OperationResults& results);

}  // namespace rejoin::node
