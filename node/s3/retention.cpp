#include "s3/retention.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "rejoin/node/time_text.h"

namespace rejoin::node::s3 {

Result<std::uint64_t> delete_expired(const Folder& folder, std::uint64_t now_millis,
                                     std::chrono::milliseconds keep) {
  const auto listing = folder.list();
  if (!listing) return listing.error();
  const std::uint64_t horizon_millis =
      now_millis - std::min(now_millis, static_cast<std::uint64_t>(keep.count()));
  const std::string horizon = time_text(horizon_millis);  // such times sort as text
  std::uint64_t oldest_needed = 0;
  for (const auto& [id, completed_at] : listing->completed_at) {
    // Ids ascend, so after one from a clock that was ahead, only the service knows their ages.
    const bool is_old = id.time_millis > now_millis
                            ? !completed_at.empty() && completed_at <= horizon
                            : id.time_millis <= horizon_millis;
    if (is_old) oldest_needed = id.time_millis;
  }
  // An incomplete backup counts as well, because it may be an upload that is still running.
  std::set<std::string> needed_chains;
  for (const auto* ids : {&listing->complete, &listing->with_data}) {
    for (const BackupId& id : *ids) {
      if (id.time_millis >= oldest_needed) needed_chains.insert(id.chain);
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
