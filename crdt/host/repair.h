// Replacing a document by a peer's state, its successor, without losing the values that differ
// (docs/internals/repairs.md).
#pragma once

#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "host/paging.h"
#include "rejoin/crdt/held_writes.h"
#include "rejoin/crdt/redact.h"

namespace rejoin {

// The limits on one batch of held values. A batch of one value may have more bytes.
inline constexpr std::size_t repaired_entries_max = 10'000;
inline constexpr std::size_t repaired_bytes_max = 4U << 20;

// ---- The successor ----

// From a whole state, for a predecessor that is not paged. `malformed` if it is no such state.
Result<Document> successor_from(const Delta& state, const Document& predecessor);
// The same as a complete copy of one page, for one that is. The source of `paging` is not read.
Result<CopyPage> copy_from(const Delta& state, const Paging& paging);
// What `other` lacks of `document`, with the ids that `document` has retired. Throws LoadError.
Delta difference(const Document& document, const Document& other);
// Joins that into `other`. A failure changes nothing.
Status join_difference(const Document& document, Document& other);
// Makes the successor write under the document's id, with its inherited rights.
void take_identity(Document& successor, const Document& document);
// Keeps the identity of `document`, and none of its state. Either both are paged, or neither is.
void replace_document(Document& document, Document successor);

// ---- Comparing ----

// Map entries that may differ. Their ancestors are maps, and they are not.
struct Suspects {
  std::set<Path> entries;
  bool is_complete = true;  // false if the comparison has paused before its end
};
Suspects compare_in_memory(const Document& document, const Document& successor);

// Compares the stored cells of a paged document, which may change meanwhile, with a staged copy.
class StoredComparison {
 public:
  StoredComparison(const Document& document, std::string header, std::shared_ptr<CellSource> cells);
  ~StoredComparison();
  StoredComparison(const StoredComparison&) = delete;
  StoredComparison& operator=(const StoredComparison&) = delete;

  // Reads about `bytes` of each. Returns true at the end, and when it pauses because it has found
  // repaired_entries_max suspects. It may continue after `io`.
  Result<bool> advance(const Document& document, std::size_t bytes);
  const Suspects& suspects() const;
  // Ends a pause. Only `kept` remain suspects, and they do not count towards the next pause.
  void resume(std::set<Path> kept);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

struct ReplacedValues {
  struct Entry {
    Path path;
    std::string json;  // in the document; "null" if only the successor has a value
  };
  std::vector<Entry> entries;  // one batch of those that must be held
  std::set<Path> erased;       // neither value may stay
  bool is_complete = true;     // false if the batch was full before the last suspect
};
// The suspects that read differently in the two, except those whose value the successor already
// holds. `limit_exceeded` for one that is too large or too deep. It may evict from both.
Result<ReplacedValues> replaced_values(Document& document, Document& successor,
                                       const Suspects& suspects,
                                       const std::vector<HiddenPlace>& erased);

// ---- Held values ----

// Whether one of the places covers the path, whatever the type of its last step.
bool is_erased(const Path& path, const std::vector<HiddenPlace>& places);
// Whether the document has the value of a held write at its path. Throws LoadError.
bool has_value_of(const Document& document, const HeldWrite& write);

}  // namespace rejoin
