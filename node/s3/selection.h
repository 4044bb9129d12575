// Finds the backups that a URL refers to.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "s3/folder.h"

namespace rejoin::node::s3 {

struct NodeBackups {
  Folder folder;
  std::map<BackupId, std::uint64_t> times;  // see FolderListing::time_of(); not empty

  // Gives the manifest its time from `times`.
  Result<Manifest> read_manifest(const BackupId& id) const;
};

// Returns the folders with backups at the repository's prefix or directly below it. If the prefix
// is that of one backup, it returns only that one.
Result<std::vector<NodeBackups>> find_backups(Repository& repository);

struct Selection {
  Folder folder;
  // The backup to restore. It is absent only if the point in time is before all of them.
  std::optional<Manifest> base;
  // The next one after the point in time, whose history has the writes up to that time.
  std::optional<Manifest> later;

  const Manifest& first() const;
};

// Returns nothing if there are no backups, and the first refusal if all of them are refused.
Result<std::optional<Selection>> select_backup(Repository& repository,
                                               const RestoreRequest& request);

}  // namespace rejoin::node::s3
