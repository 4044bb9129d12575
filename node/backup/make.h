// Reading the files that a running node has pinned.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "rejoin/node/backup.h"
#include "storage/commits.h"
#include "storage/snapshot/scan.h"

namespace rejoin::node::backup {

// Opens a database that does not change, ignoring its locks and its log. This is safe in the node's
// own process, because SQLite does not close a descriptor while the process has locks on its file.
Result<std::unique_ptr<sqlite::Connection>> open_held(const std::string& path);

// Verifies and visits the snapshot with the commits that follow it. Returns the last commit.
Result<sqlite::Position> scan_held_store(const std::string& directory,
                                         const std::vector<StoreFile>& files,
                                         sqlite::ScanVisitor& visitor);

// Adds a stored space to the description of a backup.
void describe_space(const std::string& name, Backup& about);

}  // namespace rejoin::node::backup
