#include "s3/retention.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace rejoin::node::s3 {

Result<std::uint64_t> delete_expired(const Folder& folder, std::uint64_t now_millis,
                                     std::chrono::milliseconds keep) {
  const auto listing = folder.list();
  if (!listing) return listing.error();
  if (listing->completed_at.empty()) return std::uint64_t{0};
  const auto keep_millis = static_cast<std::uint64_t>(keep.count());
  // LastModified may be rounded down to seconds.
  const std::uint64_t service_millis = listing->completed_at.rbegin()->second + 999;
  std::map<std::string, std::uint64_t> oldest_needed;  // by store
  for (const auto& [id, completed_at] : listing->completed_at) {
    // The node's clock cannot judge an id from its future.
    const bool is_recent =
        id.time_millis <= now_millis && now_millis - id.time_millis < keep_millis;
    if (!is_recent && completed_at + keep_millis <= service_millis) {
      oldest_needed[id.store] = id.time_millis;
    }
  }
  // An incomplete backup counts as well, because it may be an upload that is still running.
  std::set<std::string> needed_chains;
  for (const auto* ids : {&listing->complete, &listing->with_data}) {
    for (const BackupId& id : *ids) {
      if (id.time_millis >= oldest_needed[id.store]) needed_chains.insert(id.chain);
    }
  }
  // Newest first, and before any data: if this is interrupted, every listed backup is still whole.
  std::uint64_t deleted = 0;
  for (auto id = listing->complete.rbegin(); id != listing->complete.rend(); ++id) {
    if (needed_chains.contains(id->chain)) continue;
    if (auto removed = folder.remove_manifest(*id); !removed) return std::move(removed).error();
    ++deleted;
  }
  for (const BackupId& id : listing->with_data) {
    if (needed_chains.contains(id.chain)) continue;
    if (auto removed = folder.remove_data(id); !removed) return std::move(removed).error();
  }
  return deleted;
}

}  // namespace rejoin::node::s3
