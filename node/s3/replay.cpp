#include "s3/replay.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "backup/catalog_repair.h"
#include "backup/restore.h"
#include "base/may_exist.h"
#include "history/queries.h"
#include "rejoin/crdt/delta.h"
#include "rejoin/node/space_names.h"
#include "storage/sqlite_storage.h"

namespace rejoin::node::s3 {
namespace {

constexpr std::size_t events_per_batch = 4096;

// The store to which the events are appended.
class EarlierStore {
 public:
  explicit EarlierStore(std::string directory) : directory_(std::move(directory)) {}

  Status open() {
    REJOIN_TRY_ASSIGN(storage_,
                      SqliteStorage::open({.directory = directory_, .loads_on_demand = true}));
    const auto cache = std::make_shared<CellCache>();
    REJOIN_TRY_ASSIGN(const auto spaces, storage_->load_paged(cache));
    for (const StoredSpace& space : spaces) {
      if (!is_system_space(space.name)) loaded_[space.name] = space.document.clock_with_retired();
    }
    if (!loaded_.empty()) return {};
    REJOIN_TRY_ASSIGN(catalog_, CatalogRepair::open(*storage_, cache));
    return {};
  }

  // Nothing if there is no such space.
  Result<std::optional<Clock>> clock_of(const std::string& space) const {
    std::optional<Clock> clock;
    if (catalog_) {
      REJOIN_TRY_ASSIGN(const auto stored, storage_->cell_store()->load_space(space));
      if (stored) clock = stored->document.clock_with_retired();
    } else if (const auto found = loaded_.find(space); found != loaded_.end()) {
      clock = found->second;
    }
    return clock;
  }

  // Without an entry in the history, the node would not archive the replayed events.
  Status add_space(const std::string& space, const HistoryPolicy& policy) {
    if (!archive_) {
      REJOIN_TRY_ASSIGN(archive_, history::Archive::open({directory_}));
    }
    REJOIN_TRY(archive_->begin(space, {}));
    REJOIN_TRY(archive_->set_policy(space, policy));
    archive_->unload(space);
    PersistBatch batch;
    batch.spaces.push_back({space, backup::drawn_id()});
    return write(space, batch);
  }

  Status write(const std::string& space, const PersistBatch& batch) {
    if (catalog_) REJOIN_TRY(catalog_->mark_awake(space));
    return storage_->write(batch);
  }

  Status close() {
    if (catalog_) REJOIN_TRY(catalog_->finish());
    catalog_.reset();
    if (archive_) REJOIN_TRY(archive_->sync());
    return storage_->close();
  }

 private:
  const std::string directory_;
  std::unique_ptr<SqliteStorage> storage_;
  std::map<std::string, Clock> loaded_;     // if the storage has returned all spaces
  std::unique_ptr<CatalogRepair> catalog_;  // otherwise
  std::unique_ptr<history::Archive> archive_;
};

Status add_log(history::Archive& archive, std::span<const LogRecord> log) {
  for (const LogRecord& record : log) {
    if (record.kind == RecordKind::event) {
      REJOIN_TRY_ASSIGN(const EventPtr event, Event::decode(record.bytes));
      archive.add(record.space, event);
    } else if (record.kind == RecordKind::delta) {
      REJOIN_TRY_ASSIGN(const Delta delta, Delta::decode(record.bytes));
      archive.skip(record.space, delta.clock);
    }
  }
  return {};
}

Error cannot_replay(const std::string& space, const std::string& why) {
  return make_error(ErrorCode::not_found,
                    "cannot restore to this point in time, because " + why +
                        "; restore another node's backups, or a single backup by its URL",
                    "space " + space);
}

Status append_events(const history::Archive& later, const std::string& space, Clock cursor,
                     const Clock& version, EarlierStore& store) {
  while (true) {
    const auto feed = history::feed(later, space, cursor, events_per_batch, /*is_final=*/true);
    if (!feed || feed->steps.empty()) return feed;
    PersistBatch batch;
    for (const Feed::Step& step : feed->steps) {
      // Missing writes that directly follow the version have no known time, and may belong to it.
      if (step.missing && step.missing->first <= version.get(step.missing->writer) + 1) {
        return cannot_replay(space, "the history lacks events since the previous backup");
      }
      if (!step.event || !version.includes(step.event->id())) continue;
      if (step.event->is_redacted()) {
        return cannot_replay(space, "content written since the previous backup was erased");
      }
      batch.log.push_back({space, RecordKind::event, step.event->encoded()});
    }
    if (!batch.empty()) REJOIN_TRY(store.write(space, batch));
    cursor = feed->steps.back().cursor;
  }
}

Status replay_space(const history::Archive& later, const std::string& space,
                    std::uint64_t at_millis, EarlierStore& store) {
  const auto version =
      history::version_until(later, space, HybridTime::from_millis(at_millis, 0xFFFF));
  if (!version) return cannot_replay(space, version.error().message);
  REJOIN_TRY_ASSIGN(const std::optional<Clock> stored, store.clock_of(space));
  if (!stored) REJOIN_TRY(store.add_space(space, later.policy(space)));
  return append_events(later, space, stored.value_or(Clock()), *version, store);
}

}  // namespace

Status LogCollector::space(const sqlite::SpaceRow& row) {
  names_[row.id] = row.name;
  return {};
}

Status LogCollector::record(std::int64_t space, RecordKind kind, std::string_view bytes) {
  records_[space].push_back({names_.at(space), kind, std::string(bytes)});
  return {};
}

std::span<const LogRecord> LogCollector::records_of(std::int64_t space) const {
  const auto found = records_.find(space);
  return found == records_.end() ? std::span<const LogRecord>() : found->second;
}

Result<std::vector<std::string>> replay_until(const std::string& directory,
                                              const std::string& later_directory,
                                              const LogCollector& later_log,
                                              std::uint64_t at_millis) {
  std::vector<std::string> replayed;
  if (!may_exist(history::archive_path(later_directory))) return replayed;
  REJOIN_TRY_ASSIGN(const auto later, history::Archive::open({later_directory}));
  EarlierStore store(directory);
  REJOIN_TRY(store.open());
  for (const auto& [id, space] : later_log.names()) {
    if (is_system_space(space)) continue;
    REJOIN_TRY_ASSIGN(const bool has_history, later->load(space));
    if (!has_history) continue;
    REJOIN_TRY(add_log(*later, later_log.records_of(id)));
    REJOIN_TRY(replay_space(*later, space, at_millis, store));
    later->unload(space);
    replayed.push_back(space);
  }
  REJOIN_TRY(store.close());
  return replayed;
}

}  // namespace rejoin::node::s3
