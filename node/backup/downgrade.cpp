#include "rejoin/node/downgrade.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/may_exist.h"
#include "base/search_files.h"
#include "history/keep.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hosting.h"
#include "rejoin/node/encryption.h"
#include "storage/disk_store.h"

namespace rejoin::node {
namespace {

Status check_no_sorted_set(const Path& path, const std::string& holder, const char* remedy) {
  if (std::ranges::count(path.steps(), Type::sorted_set, &Step::type) == 0) return {};
  return make_error(ErrorCode::unsupported_version,
                    "cannot downgrade: " + holder + " contains a sorted set, " + path.to_string() +
                        ", which earlier releases cannot read; " + remedy);
}

// The first release takes a cell below a counter for damage.
Status check_known_to_first_release(const Path& path, const std::string& holder,
                                    const char* remedy) {
  if (path.depth() < 2 || path.steps()[path.depth() - 2].type != Type::counter) return {};
  return make_error(ErrorCode::unsupported_version,
                    "cannot downgrade: " + holder +
                        " contains a counter that was set to a value, " +
                        path.parent().to_string() + ", which release 0.1.0 cannot read; " + remedy);
}

Path path_of_stored_cell(std::string_view key) {
  std::vector<Step> steps;
  for (Reader in(key); !in.at_end();) {
    const std::uint8_t type = in.u8();
    if (!in.ok()) break;
    steps.push_back({static_cast<Type>(type), Value::decode(in).value()});
  }
  return Path(std::move(steps));
}

Status check_cells_for_downgrade(StoredSpace& space) {
  Status status;
  space.document.make_all_dirty();
  space.document.take_dirty([&](const Document::StoredCell& cell) {
    if (!status || cell.bytes.empty()) return;
    status = check_known_to_first_release(path_of_stored_cell(cell.key), "space " + space.name,
                                          "remove the counter while all members are running, or "
                                          "restore a backup from before the upgrade");
  });
  return status;
}

Status check_history_for_downgrade(const history::Archive& archive, const std::string& space,
                                   decltype(check_no_sorted_set) check_known) {
  const auto check = [&](const std::vector<EventPtr>& events) -> Status {
    for (const EventPtr& event : events) {
      for (const Path& path : paths_of(*event)) {
        auto known = check_known(path, "the history of " + space,
                                 "move history.db elsewhere to downgrade without the history");
        if (!known) return known;
      }
    }
    return {};
  };
  const auto all = archive.beyond(space, {});
  if (!all) return all.error();
  for (const history::ChunkId id : all->chunks) {
    const auto events = archive.chunk(space, id);
    if (!events) return events.error();
    if (auto known = check(*events); !known) return known;
  }
  return check(all->newest);
}

CheckpointRecord checkpoint_of(StoredSpace& space, bool is_archived) {
  Document& document = space.document;
  CheckpointRecord record{space.name, document.header(), {}, space.last_time, document.hash(),
                          false,      is_archived};
  document.take_dirty(
      [&](Document::StoredCell cell) { record.dirty_cells.push_back(std::move(cell)); });
  return record;
}

Result<std::unique_ptr<history::Archive>> open_archive_if_any(const std::string& directory,
                                                              const SqliteStorage& storage) {
  if (!may_exist(history::archive_path(directory))) return std::unique_ptr<history::Archive>();
  return history::Archive::open({.directory = directory, .in_doubt = !storage.doubt().empty()});
}

// Refuses sorted sets, and converts the history. Loads the whole store into memory, as an earlier
// release would.
Status prepare_downgrade(const std::string& directory) {
  auto storage = SqliteStorage::open({.directory = directory});
  if (!storage) return storage.error();
  const auto spaces = (*storage)->load();
  if (!spaces) return spaces.error();
  const auto archive = open_archive_if_any(directory, **storage);
  if (!archive) return archive.error();
  for (const StoredSpace& space : *spaces) {
    Status known = check_no_sorted_set(
        find_sorted_set(space.document).value_or(Path()), "space " + space.name,
        "remove it while all members are running and wait for garbage collection, or restore a "
        "backup from before the upgrade");
    if (known && *archive) {
      known = check_history_for_downgrade(**archive, space.name, check_no_sorted_set);
    }
    if (!known) return known;
  }
  return *archive ? (*archive)->downgrade() : Status();
}

Status convert_files(const std::string& directory, std::int64_t format) {
  auto store = sqlite::DiskStore::open({.directory = directory});
  if (!store) return store.error();
  REJOIN_TRY((*store)->downgrade(format));
  // After the store, whose next checkpoint would otherwise rely on segments in the history.
  if (!may_exist(history::archive_path(directory))) return {};
  REJOIN_TRY_ASSIGN(
      const auto archive,
      history::Archive::open({.directory = directory, .in_doubt = !(*store)->doubt().empty()}));
  return archive->join_sequences();
}

Status downgrade_to_format_2(const std::string& directory) {
  // The checkpoints below have no index cells, which a space under a catalog must have.
  REJOIN_TRY(convert_files(directory, sqlite::format_version));
  auto storage = SqliteStorage::open({.directory = directory});
  if (!storage) return storage.error();
  auto spaces = (*storage)->load();
  if (!spaces) return spaces.error();
  auto opened = open_archive_if_any(directory, **storage);
  if (!opened) return opened.error();
  const std::unique_ptr<history::Archive> archive = *std::move(opened);
  // Checkpoints take the place of the logs, so that cells are all there is to be read.
  PersistBatch batch;
  for (StoredSpace& space : *spaces) {
    REJOIN_TRY_ASSIGN(const bool is_archived,
                      archive ? archive->load(space.name) : Result<bool>(false));
    batch.checkpoints.push_back(checkpoint_of(space, is_archived));
    if (auto known = check_cells_for_downgrade(space); !known) return known;
    if (!is_archived) continue;
    if (auto begun = history::begin(*archive, space); !begun) return begun;
    auto known = check_history_for_downgrade(*archive, space.name, check_known_to_first_release);
    if (!known) return known;
  }
  if (archive) {
    if (auto kept = history::keep(*archive, batch); !kept) return kept.error();
  }
  if (auto written = (*storage)->write(batch); !written) return written;
  return (*storage)->downgrade();
}

}  // namespace

Status downgrade_store(const std::string& directory) {
  return downgrade_store_to(directory, sqlite::last_version_with_log);
}

Status downgrade_store_to(const std::string& directory, int format) {
  if (format != sqlite::last_version_with_log && format != sqlite::last_version_without_blocks &&
      format != sqlite::format_version) {
    return make_error(
        ErrorCode::invalid_argument,
        "a store can be downgraded to format 2, 3 or 5, not " + std::to_string(format));
  }
  if (directory.empty() || sqlite::size_of(sqlite::database_path(directory)) == 0) {
    return make_error(ErrorCode::not_found, "no store found that this user can read", directory);
  }
  if (is_encrypted(directory)) {
    return make_error(ErrorCode::invalid_argument,
                      "earlier releases cannot read an encrypted store; first run `rejoin "
                      "encryption disable`",
                      directory);
  }
  if (format == sqlite::format_version) return convert_files(directory, format);
  if (Status prepared = prepare_downgrade(directory); !prepared) return prepared;
  Status downgraded = format == sqlite::last_version_with_log ? downgrade_to_format_2(directory)
                                                              : convert_files(directory, format);
  if (downgraded) remove_search_files(directory);
  return downgraded;
}

}  // namespace rejoin::node
