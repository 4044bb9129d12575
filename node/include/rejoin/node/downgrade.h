// The way back to an earlier release (docs/how-to/upgrading.md).
#pragma once

#include <string>

#include "rejoin/crdt/result.h"

namespace rejoin::node {

// Rewrites the store of a node that does not run, so that the first release opens it with all that
// it holds. This release still does, too, also after a crash on the way. O(store and history).
//
// `unsupported_version` names what that release could not read, and the store stays as it is;
// `not_found`, `busy`, `corrupt` and `disk_full` as of any store.
Status downgrade_store(const std::string& directory);
// The same for the release that reads store format `format`, which is 2, 3 or 5. The catalog is
// removed. Formats 2 and 3 cannot hold a sorted set, and format 2 cannot hold a counter that was
// set.
Status downgrade_store_to(const std::string& directory, int format);

}  // namespace rejoin::node
