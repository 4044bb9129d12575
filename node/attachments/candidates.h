// The result of a scan for unreferenced attachments. It is stored, because it can exceed memory,
// and a history window can be longer than the node's uptime. A lost or outdated file only delays
// garbage collection.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "attachments/holdings.h"

namespace rejoin::node::attachments {

// The space's clocks, including retired ids, before and after a scan.
struct ScanInterval {
  Clock began;
  Clock ended;
};

// Unlike the name, it reveals nothing about content that is erased later.
Digest attachment_id(const Reference& reference);

class Candidates {
 public:
  explicit Candidates(Holdings& holdings) : holdings_(holdings) {}

  // Finds none if the file is missing or damaged, or if the scan saw writes that this node has
  // since lost.
  void load();
  // Empty if there are no candidates.
  const std::optional<ScanInterval>& found_by() const { return found_by_; }
  // Stops at a read error.
  void for_each(const std::function<void(const Digest& id)>& visit) const;
  bool is_saved() const { return unsaved_.empty(); }
  Status discard();

  // Adds to the list that replace() installs. On a full disk, only one working set is kept.
  void add_next(const Digest& id);
  bool has_next() const { return !next_.empty(); }
  // If it fails, one working set of the new candidates is in memory.
  Status replace(ScanInterval scan);

 private:
  Status save(const ScanInterval& scan);

  Holdings& holdings_;
  std::optional<ScanInterval> found_by_;
  std::uint64_t ids_offset_ = 0;  // in the file
  std::string unsaved_;           // the ids, if the file could not be written

  std::string next_;                 // the first ids of the next list
  std::uint64_t spilled_bytes_ = 0;  // the others are in a temporary file
};

}  // namespace rejoin::node::attachments
