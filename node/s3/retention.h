// Deleting expired backups.
#pragma once

#include <chrono>
#include <cstdint>

#include "s3/folder.h"

namespace rejoin::node::s3 {

// Of each store, it keeps the newest backup that is at least `keep` old, all later ones, and the
// rest of their chains. So a backup outlives the start of its successor by the whole retention
// period, which protects a restore that is reading it, and a store's last chain stays. Returns the
// number of complete backups that it deleted.
//
// A backup must be that old by the service's clock and by the node's, which shows `now_millis`.
// Call it after an upload, whose LastModified is the service's present time.
Result<std::uint64_t> delete_expired(const Folder& folder, std::uint64_t now_millis,
                                     std::chrono::milliseconds keep);

}  // namespace rejoin::node::s3
