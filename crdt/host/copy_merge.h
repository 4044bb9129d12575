// Joins a staged copy (paging.h) into a paged document in bounded memory, however much each has
// that the other lacks (docs/internals/larger-than-memory.md, "Merging").
//
// The join is made part by part in a duplicate of the document, which no reader sees. The duplicate
// follows the document's own writes, and replaces it at the end (adopt_copy).
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "host/paging.h"
#include "host/rebase.h"

namespace rejoin {

// The position of the first page of a partial copy, which leaves out what `receiver` has. The
// sender may answer with a complete copy instead.
std::string partial_copy_position(const Document& receiver);

class CopyMerge {
 public:
  // Takes the header and the position of the last page. Nothing in the copy needs to be trusted.
  static Result<std::unique_ptr<CopyMerge>> create(std::string_view header,
                                                   std::string_view position,
                                                   std::shared_ptr<CellSource> cells);
  ~CopyMerge();
  CopyMerge(const CopyMerge&) = delete;
  CopyMerge& operator=(const CopyMerge&) = delete;

  // The sender's clock and retired ids. It has no body.
  const Delta& state() const;
  bool is_complete() const;
  // False for a partial copy that leaves out something that the document lacks.
  bool is_enough_for(const Document& document) const;

  // `duplicate` is a complete copy of the document, opened with open_paged(). From the checkpoint
  // that it reproduces on, the document must take no writes of others and collect no garbage.
  // A rebase needs a complete copy, and the document must not change at all from now on.
  // `removed_min` is as for a Rebase.
  Status begin(const Document& document, Document duplicate, bool is_rebase,
               std::size_t removed_min = 0);
  // Does about `bytes` of work, and follows the document. The cells of the previous call to
  // checkpoint() must be durable. It may continue after `io`, as may begin(). After any other
  // error the merge must be given up: `malformed` blames the copy, and `busy` the document.
  Status advance(const Document& document, std::size_t bytes);
  // The changed cells, to write to the duplicate's source after begin() and each advance().
  StoredCells checkpoint();
  bool has_followed(const Document& document) const;  // whether result() has all of its writes
  bool is_done() const;

  // ---- Once it is done ----
  Document& result();
  // In a rebase, adopt the result and then call Rebase::restore(). Null otherwise.
  Rebase* rebase();

 private:
  class Impl;
  explicit CopyMerge(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace rejoin
