// The fields and the response that all commands that commit have in common.
#pragma once

#include "server/state/request.h"

namespace rejoin::node {

// Reads "author", "note" and "wait", so that a mistake in them is found before anything is written.
class RequestedCommit {
 public:
  explicit RequestedCommit(Request& request);

  const CommitOptions& options() const { return options_; }
  // Adds the commit's dot and token to the reply, waits for peers if "wait" names any, and has the
  // reply held until the commit is durable here. Returns null, or the error of the wait for peers.
  // The write stands in either case.
  Response respond(const Receipt& receipt);

 private:
  Response wait_for_peers();
  void hold_until_durable();

  Request& request_;
  CommitOptions options_;
  WaitCondition safety_;
};

}  // namespace rejoin::node
