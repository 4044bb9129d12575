#include "s3/selection.h"

#include <algorithm>
#include <utility>

namespace rejoin::node::s3 {
namespace {

Result<Selection> select_in(const NodeBackups& backups, std::optional<std::uint64_t> at_millis) {
  Selection selection{backups.folder, {}, {}};
  auto later = std::ranges::find_if(
      backups.times, [&](const auto& one) { return at_millis && one.second > *at_millis; });
  if (later != backups.times.begin()) {
    const BackupId& base = std::prev(later)->first;
    while (later != backups.times.end() && later->first.store != base.store) ++later;
    auto manifest = backups.read_manifest(base);
    if (!manifest) return std::move(manifest).error();
    selection.base = *std::move(manifest);
  }
  if (later != backups.times.end()) {
    auto manifest = backups.read_manifest(later->first);
    if (!manifest) return std::move(manifest).error();
    selection.later = *std::move(manifest);
  }
  return selection;
}

NodeBackups backups_in(const Folder& folder, const FolderListing& listing) {
  NodeBackups backups{folder, {}};
  for (const BackupId& id : listing.complete) backups.times[id] = listing.time_of(id);
  return backups;
}

Result<std::optional<Selection>> select_first_accepted(const std::vector<NodeBackups>& candidates,
                                                       const RestoreRequest& request) {
  std::optional<Error> refusal;
  for (const NodeBackups& backups : candidates) {
    auto selection = select_in(backups, request.at_millis);
    if (!selection) return std::move(selection).error();
    const Manifest& manifest = selection->first();
    Status accepted;
    if (!request.cluster.empty() && manifest.about.cluster != request.cluster) {
      accepted = make_error(
          ErrorCode::invalid_argument,
          "the backup is of the cluster " + manifest.about.cluster + ", not of " + request.cluster);
    }
    if (accepted) return std::optional(*std::move(selection));
    accepted.error().where = backups.folder.url(manifest.layers.back().id);
    if (!refusal) refusal = std::move(accepted).error();
  }
  if (refusal) return *refusal;
  return std::optional<Selection>();
}

}  // namespace

std::optional<BackupId> named_backup(const Repository& repository) {
  std::string_view path = repository.prefix;
  if (!path.empty()) path.remove_suffix(1);
  return BackupId::parse(path.substr(path.rfind('/') + 1));
}

Result<Manifest> NodeBackups::read_manifest(const BackupId& id) const {
  auto manifest = folder.read_manifest(id);
  if (!manifest) return manifest;
  manifest->about.time_millis = times.at(id);
  return manifest;
}

const Manifest& Selection::first() const {
  if (base) return *base;
  REJOIN_ASSERT(later.has_value());
  return *later;
}

Result<std::vector<NodeBackups>> find_backups(Repository& repository) {
  std::vector<NodeBackups> found;
  if (const auto id = named_backup(repository)) {
    const std::string& prefix = repository.prefix;
    const Folder folder(repository, prefix.substr(0, prefix.rfind(id->to_string())));
    const auto listing = folder.list();
    if (!listing) return listing.error();
    found.push_back({folder, {{*id, listing->time_of(*id)}}});
    return found;
  }
  std::vector<std::string> prefixes{repository.prefix};
  for (std::size_t i = 0; i < prefixes.size(); ++i) {
    const Folder folder(repository, prefixes[i]);
    auto listing = folder.list();
    if (!listing) return std::move(listing).error();
    if (!listing->complete.empty()) {
      found.push_back(backups_in(folder, *listing));
    } else if (i == 0) {
      prefixes.insert(prefixes.end(), listing->subfolders.begin(), listing->subfolders.end());
    }
  }
  return found;
}

Result<std::optional<Selection>> select_backup(Repository& repository,
                                               const RestoreRequest& request) {
  auto candidates = find_backups(repository);
  if (!candidates) return std::move(candidates).error();
  // Its own backups may have writes and spaces that no other node has.
  const std::string own = repository.prefix_of_node(request.node);
  std::ranges::sort(*candidates, std::greater(), [&](const NodeBackups& backups) {
    return std::pair(backups.folder.prefix() == own, backups.times.rbegin()->second);
  });
  return select_first_accepted(*candidates, request);
}

Result<std::optional<Selection>> select_own_backup(Repository& repository,
                                                   const RestoreRequest& request) {
  const Folder folder(repository, repository.prefix_of_node(request.node));
  REJOIN_TRY_ASSIGN(const FolderListing listing, folder.list());
  if (listing.complete.empty()) return std::optional<Selection>();
  return select_first_accepted({backups_in(folder, listing)}, request);
}

}  // namespace rejoin::node::s3
