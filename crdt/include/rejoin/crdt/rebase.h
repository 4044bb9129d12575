// Merging a replica that the others have stopped waiting for (docs/internals/fleets.md).
//
// They may have garbage-collected what its unsent writes refer to, so a plain join could diverge or
// revive deleted data. The replica therefore moves these writes onto the others' state, in three
// steps that must become durable together. Most writes need no change and keep their dots.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "rejoin/crdt/document.h"
#include "rejoin/crdt/transaction.h"

namespace rejoin {

class Rebase {
 public:
  // `upstream` is a whole state or the result of a reconciliation. Both must outlive the rebase,
  // and a paged document must evict nothing meanwhile.
  Rebase(Document& document, const Delta& upstream);
  ~Rebase();
  Rebase(const Rebase&) = delete;
  Rebase& operator=(const Rebase&) = delete;

  // False if the delta does not tell which writes the upstream replica has. No step may follow.
  bool is_possible() const;
  // The writes that the upstream replica has, including those of retired ids.
  const Clock& upstream_clock() const;
  // Whether withdraw() would find elements. Replicas that have them, and that do not rebase too,
  // can diverge afterwards.
  bool has_insertions() const;

  // 1. Removes the unsent elements of the lists, logs and texts that the upstream replica knows.
  Status withdraw(Transaction& transaction);
  // 2. Like Document::join(), but these sequences also adopt the upstream order and tombstones.
  Result<Applied> join();
  // 3. Inserts the elements again, and holds the writes whose target is gone (held_writes.h).
  // Returns how many were held. It must follow a committed withdraw() even if join() failed, and
  // may be repeated after its transaction was aborted.
  // If other replicas may have the same unsent elements, `shared_for` says for how long their
  // rebases can still find the new ones, in order to remove them.
  Result<std::size_t> restore(Transaction& transaction, const std::string& node,
                              std::chrono::milliseconds shared_for = {});
  // False until restore() has written everything. If it succeeds before that, its transaction is
  // full and must be committed, and restore() continues in the next one.
  bool is_restored() const;

 private:
  // A CopyMerge examines the cells with unsent writes a few at a time, and replaces join().
  friend class CopyMerge;
  // Returns the sequences that withdraw() will change.
  std::vector<Path> examine(const std::vector<Path>& unsent);
  void note_stale_part(const Path& counter, const ReplicaId& replica);
  void note_joined();

  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace rejoin
