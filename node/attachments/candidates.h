// The result of a scan for unreferenced attachments. It is stored, because a history window can be
// longer than the node's uptime. A lost or outdated file only delays garbage collection.
#pragma once

#include <optional>

#include "attachments/holdings.h"

namespace rejoin::node::attachments {

// The space's clocks, including retired ids, before and after a scan.
struct ScanInterval {
  Clock began;
  Clock ended;
};

// Stores which items are candidates, and the scan that found them.
Status save_candidates(Holdings& holdings, const ScanInterval& scan);
Status discard_candidates(Holdings& holdings);

// Marks the stored candidates among the items. Returns nothing if the file is missing or damaged,
// or if the scan saw writes that this node has since lost.
std::optional<ScanInterval> load_candidates(Holdings& holdings);

}  // namespace rejoin::node::attachments
