// Decides which of the backups in a node's folder belong to its present store.
#pragma once

#include <optional>
#include <string>

#include "s3/folder.h"

namespace rejoin::node::s3 {

struct Lineage {
  // The last backup that the store made, or from which it was restored.
  std::optional<BackupId> last;
  bool is_restored = false;  // and has made no backup since

  // Read it after the listing, so that it knows every listed backup of this store.
  static Lineage read(const std::string& directory, const FolderListing& listing);
  Status save(const std::string& directory) const;

  // Fails if all backups in the folder are of other stores, because a newer one would hide them
  // from a restore. A restored store passes, because an operator has chosen its contents.
  Status check_may_upload(const Folder& folder, const FolderListing& listing) const;

  // The store id for the next backup. It is a new one if the folder has a later backup with the
  // present id: that one is of a copy or a lost future of this store, and may have other writes.
  std::string next_store(const FolderListing& listing) const;
};

}  // namespace rejoin::node::s3
