// Merging a replica that the others have stopped waiting for (docs/internals/fleets.md).
//
// They may have garbage-collected what its unsent writes refer to, so a plain join could diverge or
// revive deleted data. The replica therefore moves these writes onto the others' state, in two
// steps that must become durable together. Writes keep their dots, unless they are held.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"

namespace rejoin {

class Rebase {
 public:
  // `upstream` is a whole state or the result of a reconciliation. Both must outlive the rebase,
  // and a paged document must evict nothing meanwhile.
  // A sequence with fewer than `removed_min` removed elements must not be compacted until the
  // other replicas have the result (Document::forget_elements).
  Rebase(Document& document, const Delta& upstream, std::size_t removed_min = 0);
  ~Rebase();
  Rebase(const Rebase&) = delete;
  Rebase& operator=(const Rebase&) = delete;

  // False if the delta does not tell which writes the upstream replica has. No step may follow.
  bool is_possible() const;
  // The writes that the upstream replica has, including those of retired ids.
  const Clock& upstream_clock() const;

  // 1. Like Document::join(), but the unsent elements of a list, log or text get new origins if the
  // upstream replica has compacted it, or may do so. Their events must not be sent afterwards.
  // It may be repeated after a failed read.
  Result<Applied> join();
  // 2. Holds the writes whose target is gone (held_writes.h), and returns how many were held. It
  // may be repeated after its transaction was aborted.
  Result<std::size_t> restore(Transaction& transaction, const std::string& node);
  // False until restore() has written everything. If it succeeds before that, its transaction is
  // full and must be committed, and restore() continues in the next one.
  bool is_restored() const;

 private:
  // A CopyMerge examines the cells with unsent writes a few at a time, and replaces join().
  friend class CopyMerge;
  void examine(const std::vector<Path>& unsent);
  void note_stale_part(const Path& counter, const ReplicaId& replica);
  void note_joined();

  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace rejoin
