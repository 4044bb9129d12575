// Deleting expired backups.
#pragma once

#include <cstdint>

#include "s3/folder.h"

namespace rejoin::node::s3 {

// Keeps the newest backup that began by `horizon_millis`, all later ones, and the rest of their
// chains. So a backup outlives the start of its successor by the whole retention period, which
// protects a restore that is reading it. Returns the number of complete backups that it deleted.
Result<std::uint64_t> delete_expired(const Folder& folder, std::uint64_t horizon_millis);

}  // namespace rejoin::node::s3
