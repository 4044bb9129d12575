// The fields and the response that all commands that commit have in common.
#pragma once

#include "server/request.h"

namespace rejoin::node {

// Reads "author", "note" and "wait", so that a mistake in them is found before anything is written.
class RequestedCommit {
 public:
  explicit RequestedCommit(Request& request);

  const CommitOptions& options() const { return options_; }
  // Waits as "wait" says, and returns the commit's dot and token. If the wait fails, the write
  // still stands, so they are returned together with the error.
  Response respond(const Receipt& receipt);

 private:
  Request& request_;
  CommitOptions options_;
  std::optional<WaitCondition> safety_;
};

}  // namespace rejoin::node
