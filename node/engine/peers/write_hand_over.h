// Waits for a peer to take the writes of a node that is stopping (Core::hand_over).
#pragma once

#include <string>
#include <vector>

#include "core/core.h"

namespace rejoin::node {

class Runtime;

class WriteHandOver {
 public:
  explicit WriteHandOver(Runtime& runtime) : runtime_(runtime) {}

  // Each returns true when its part is safe, or when no peer is left to take it. Attachments come
  // first: a peer confirms them by a write, and advance() makes the node accept none.
  bool advance_attachments();
  bool advance();
  void report() const;  // logs the spaces that were not handed over

 private:
  bool is_any_connected(const std::vector<std::string>& peers) const;
  bool may_leave() const;

  Runtime& runtime_;
  std::vector<std::string> attachments_left_;  // their spaces
  StopProgress progress_;
};

}  // namespace rejoin::node
