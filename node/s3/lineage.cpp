#include "s3/lineage.h"

#include <fstream>

#include "rejoin/node/replace_file.h"
#include "s3/format/index.h"
#include "storage/backup_files.h"

namespace rejoin::node::s3 {
namespace {

const BackupId* newest_of_store(const FolderListing& listing, const std::string& store) {
  const BackupId* newest = nullptr;
  for (const BackupId& id : listing.complete) {
    if (id.store == store) newest = &id;
  }
  return newest;
}

}  // namespace

Lineage Lineage::read(const std::string& directory, const FolderListing& listing) {
  std::string text;
  std::ifstream file(last_backup_path(directory));
  std::getline(file, text);
  const bool has_mark = text.starts_with(restored_mark);
  Lineage lineage{BackupId::parse(text.substr(has_mark ? restored_mark.size() : 0)), has_mark};
  // An index is the only record after an upload that was killed just after its manifest, and in
  // stores of releases up to 0.3.0. An upload renames the first of these to the second.
  for (const auto& path : {pending_backup_index_path(directory), backup_index_path(directory)}) {
    const auto index = IndexReader::open(path);
    if (!index || !listing.complete.contains(index->head().id)) continue;
    if (lineage.last < index->head().id) lineage = {index->head().id};
  }
  return lineage;
}

Status Lineage::save(const std::string& directory) const {
  const std::string mark(is_restored ? restored_mark : "");
  return replace_file(last_backup_path(directory), mark + (last ? last->to_string() : ""),
                      Readers::owner);
}

Status Lineage::check_may_upload(const Folder& folder, const FolderListing& listing) const {
  if (listing.complete.empty() || is_restored) return {};
  if (last && newest_of_store(listing, last->store) != nullptr) return {};
  return make_error(ErrorCode::invalid_argument,
                    "this backup is of another store of a node with this name; restore it, change "
                    "backup.url, or run `rejoin backup --upload --take-over` if this node has all "
                    "the data",
                    folder.url(*listing.complete.rbegin()));
}

std::string Lineage::next_store(const FolderListing& listing) const {
  if (!last) return BackupId::generate_store();
  const BackupId* newest = newest_of_store(listing, last->store);
  return newest != nullptr && *newest <= *last ? last->store : BackupId::generate_store();
}

}  // namespace rejoin::node::s3
