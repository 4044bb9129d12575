// Writes described in JSON: the `ops` of the admin command `apply` (docs/reference/commands.md).
#pragma once

#include <nlohmann/json.hpp>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"
#include "server/operations/coordination.h"
#include "server/operations/results.h"

namespace rejoin::node {

// Runs operations ([{"op": "set", "path": ...}, ...]) in the transaction, up to the first that
// fails. `invalid_argument` for an operation or field that is unknown, missing or of the wrong
// type.
Status apply_operations(Transaction& transaction, const nlohmann::json& operations);
Status apply_operations(Transaction& transaction, const nlohmann::json& operations,
                        OperationResults& results, Coordination& needs);

}  // namespace rejoin::node
