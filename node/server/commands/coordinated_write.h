// Commits the operations of `apply` once this node has the ownership or escrow rights that they
// need.
#pragma once

#include <optional>

#include "server/operations/guarded_write.h"
#include "server/state/request.h"

namespace rejoin::node {

struct CoordinatedCommit {
  Receipt receipt;
  std::optional<bool> is_exclusive = {};  // unset unless the write is of that kind
};

// Reads the field "exclusive". Throws RequestError.
Task<CoordinatedCommit> commit_coordinated(Request& request, const CommitOptions& options,
                                           GuardedWrite& write);

}  // namespace rejoin::node
