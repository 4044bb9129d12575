#include "storage/space_opener.h"

#include <utility>

#include "platform/disk_space.h"
#include "rejoin/node/space_names.h"
#include "storage/loading.h"

namespace rejoin::node::sqlite {

SpaceOpener::SpaceOpener(const DiskStore& store, std::shared_ptr<CellCache> cache)
    : reader_(store.cell_reader()),
      cache_(std::move(cache)),
      path_(store.path()),
      verifies_(store.is_small()),
      is_uncertain_(store.uncertain()),
      directory_(store.is_on_real_disk() ? store.options().directory : ""),
      full_log_bytes_(store.options().vacuum_bytes_min) {}

// A snapshot needs room for the commit logs and for its journal, and the next log fills meanwhile.
SpareDisk SpaceOpener::spare_disk() const {
  const auto disk = directory_.empty() ? std::nullopt : platform::disk_space(directory_);
  if (!disk) return {};
  const std::uint64_t for_snapshot = commit_bytes(directory_) + full_log_bytes_;
  const std::uint64_t kept = for_snapshot + full_log_bytes_ + disk->reserve();
  return {static_cast<std::int64_t>(disk->available) - static_cast<std::int64_t>(kept),
          disk->available < for_snapshot};
}

Result<std::optional<StoredSpace>> SpaceOpener::read_space(
    const std::string& name, const std::shared_ptr<CellCache>& cache) {
  if (is_auxiliary_name(name)) return std::optional<StoredSpace>();
  const auto found = reader_->read_with_log(name);
  if (!found) return found.error();
  const std::optional<SpaceWithLog>& stored = *found;
  if (!stored) return std::optional<StoredSpace>();
  PagedLoader loader;
  REJOIN_TRY(deliver_space(*stored, loader, path_));
  const UnlimitedLoads replay(*cache);
  auto opened = loader.open({reader_, cache}, SpaceLoader::refuse_to_index, verifies_);
  if (!opened) return in_file(std::move(opened).error(), path_);
  opened->front().last_writes_uncertain = is_uncertain_;
  return std::optional(std::move(opened->front()));
}

Result<std::vector<StoredSpace>> SpaceOpener::load_system_spaces() {
  std::vector<StoredSpace> spaces;
  for (const char* name : {members_space, devices_space, local_space}) {
    auto loaded = load_space(name);
    if (!loaded) return std::move(loaded).error();
    if (std::optional<StoredSpace>& space = *loaded) spaces.push_back(*std::move(space));
  }
  return spaces;
}

Status deliver_space(const SpaceWithLog& space, ScanVisitor& to, const std::string& path) {
  REJOIN_TRY(to.space(space.row));
  if (space.records.empty()) return {};
  const std::string damage = "the store is damaged: the log of " + space.row.name + " is invalid";
  return deliver_records(to, space.row.id, space.records,
                         make_error(ErrorCode::corrupt, damage, path));
}

Error in_file(Error error, const std::string& path) {
  if (error.where != path) error.message = error.where + ": " + error.message;
  error.where = path;
  return error;
}

}  // namespace rejoin::node::sqlite
