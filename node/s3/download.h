// Restoring from a bucket.
#pragma once

#include <functional>

#include "base/log_entry.h"
#include "rejoin/api/options.h"

namespace rejoin::node::s3 {

// Restores into a directory without a store: the node's newest backup at BackupConfig::url, or else
// BackupConfig::seed_url. A seed_url that names one backup comes first. It is no error if there is
// no backup yet. Any other failure is one, because an empty node might be mistaken for the data.
Status seed_directory(const NodeOptions& options, const std::function<void(const LogEntry&)>& log);

}  // namespace rejoin::node::s3
