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
  // The next one after the point in time, of the same store, whose history has the writes up to
  // that time.
  std::optional<Manifest> later;

  const Manifest& first() const;
};

// Returns nothing if there are no backups, and the first refusal if all of them are refused.
Result<std::optional<Selection>> select_backup(Repository& repository,
                                               const RestoreRequest& request);
// The same, but only among the backups of `request.node` below a prefix that nodes share.
Result<std::optional<Selection>> select_own_backup(Repository& repository,
                                                   const RestoreRequest& request);

// The backup that the repository's prefix names, unless it names a folder.
std::optional<BackupId> named_backup(const Repository& repository);

}  // namespace rejoin::node::s3
