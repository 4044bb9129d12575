// Commits the operations of `apply` once this node has the ownership or escrow rights that they
// need.
#pragma once

#include <optional>

#include "server/operations/guarded_write.h"
#include "server/state/request.h"

namespace rejoin::node {

// The first attempt is separate, so that a write that needs nothing starts no coroutine.
class CoordinatedWrite {
 public:
  // Reads the fields "defaults" and "exclusive".
  CoordinatedWrite(Request& request, const CommitOptions& options, GuardedWrite& write);

  Task<Result<Receipt>> attempt();
  // Waits for what the failed attempt has lacked, until one succeeds. Throws RequestError.
  Task<> retry(Result<Receipt>& outcome);
  // After a successful attempt: whether it was exclusive, or nothing if it is not of that kind.
  std::optional<bool> finish();

 private:
  Task<> wait(const Error& failure);

  Request& request_;
  const CommitOptions& options_;
  GuardedWrite& write_;
  bool writes_defaults_;  // which need no coordination
  std::optional<Exclusivity> requested_;
  Exclusivity rule_;
  bool runs_locally_;
  bool was_owner_ = false;
  bool is_late_ = false;  // no further wait for rights
  Subscription turn_;     // keeps the ownership here until the next attempt has run
  Deadline rights_by_ = no_deadline;
  std::optional<Clock> refused_at_;
};

}  // namespace rejoin::node
