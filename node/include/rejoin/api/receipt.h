// The result of a commit.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>

#include "rejoin/api/async_wait.h"
#include "rejoin/api/causal_token.h"
#include "rejoin/api/runtime_pointer.h"
#include "rejoin/crdt/id.h"

namespace rejoin::node {

// Identifies a commit, and waits until it is safe. A thread-safe value that may outlive the node.
class Receipt {
 public:
  // The receipt of an empty transaction. Its waits succeed at once.
  Receipt() = default;

  // The ID of the commit. Its sequence is 0 if nothing was written.
  const Dot& dot() const { return dot_; }
  // Covers the commit and everything that its transaction could read.
  const CausalToken& token() const { return token_; }
  // The clock for a WaitCondition on this commit.
  Clock writes() const;
  // Whether Space::transact_once() found an earlier commit with the same key. dot() and the waits
  // then refer to that commit.
  bool is_repeated() const { return is_repeated_; }
  // Whether Space::transact_exclusive() ran on the space's owner, and not under local rules.
  bool is_exclusive() const { return is_exclusive_; }

  // These block until the commit is on this node's disk, on the disks of `count` peers, or on that
  // of `peer`. If nothing was written, they wait for everything that the transaction could read.
  //
  // A failed wait does not undo the commit. `timeout` reports the progress, for example "durable
  // here and on 1 of 2 peers: virginia; unreachable: tokyo". `closed` means that the node stopped.
  Status wait_durable(std::chrono::milliseconds timeout) const;
  Status wait_on_peers(std::size_t count, std::chrono::milliseconds timeout) const;
  Status wait_on_peer(const std::string& peer, std::chrono::milliseconds timeout) const;

  // The same waits for a coroutine, a future or a callback.
  AsyncWait when_durable(std::chrono::milliseconds timeout) const;
  AsyncWait when_on_peers(std::size_t count, std::chrono::milliseconds timeout) const;
  AsyncWait when_on_peer(const std::string& peer, std::chrono::milliseconds timeout) const;

 private:
  friend class Space;
  bool is_empty() const;
  Status wait_until(WaitCondition condition, std::chrono::milliseconds timeout) const;
  AsyncWait when(WaitCondition condition, std::chrono::milliseconds timeout) const;

  Dot dot_;
  CausalToken token_;
  RuntimePointer runtime_;
  bool is_repeated_ = false;
  bool is_exclusive_ = false;
};

// A receipt, with the value that the transaction's callback returned.
template <class T>
struct ReceiptWith : Receipt {
  T value;
};

}  // namespace rejoin::node
