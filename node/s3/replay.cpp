#include "s3/replay.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "backup/restore.h"
#include "base/may_exist.h"
#include "history/queries.h"
#include "rejoin/crdt/delta.h"
#include "rejoin/node/core.h"
#include "rejoin/node/sqlite_storage.h"

namespace rejoin::node::s3 {
namespace {

constexpr std::size_t events_per_batch = 4096;

Result<std::unique_ptr<history::Archive>> open_later_history(const std::string& directory,
                                                             const LogCollector& log) {
  auto archive = history::Archive::open({directory});
  if (!archive) return archive;
  for (const LogRecord& record : log.records()) {
    if (!(*archive)->has_space(record.space)) continue;
    if (record.kind == RecordKind::event) {
      const auto event = Event::decode(record.bytes);
      if (!event) return event.error();
      (*archive)->add(record.space, *event);
    } else if (record.kind == RecordKind::delta) {
      const auto delta = Delta::decode(record.bytes);
      if (!delta) return delta.error();
      (*archive)->skip(record.space, delta->clock);
    }
  }
  return archive;
}

Error cannot_replay(const std::string& space, const std::string& why) {
  return make_error(ErrorCode::not_found,
                    "cannot restore to this point in time, because " + why +
                        "; restore another node's backups, or a single backup by its URL",
                    "space " + space);
}

Status append_events(const history::Archive& later, const std::string& space, Clock cursor,
                     const Clock& version, SqliteStorage& storage) {
  while (true) {
    const auto feed = history::feed(later, space, cursor, events_per_batch, {});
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
    if (auto written = batch.empty() ? Status() : storage.write(batch); !written) return written;
    cursor = feed->steps.back().cursor;
  }
}

// Without an entry in the history, the node would not archive the replayed events.
Status add_space(const std::string& directory, const std::string& space,
                 const HistoryPolicy& policy, SqliteStorage& storage) {
  auto archive = history::Archive::open({directory});
  if (!archive) return std::move(archive).error();
  Status status = (*archive)->begin(space, {});
  if (status) status = (*archive)->set_policy(space, policy);
  PersistBatch batch;
  batch.spaces.push_back({space, backup::drawn_id()});
  return status ? storage.write(batch) : status;
}

Result<std::map<std::string, Clock>> load_clocks(SqliteStorage& storage) {
  const auto spaces = storage.load_paged(std::make_shared<CellCache>());
  if (!spaces) return spaces.error();
  std::map<std::string, Clock> clocks;
  for (const StoredSpace& space : *spaces) clocks[space.name] = space.document.clock_with_retired();
  return clocks;
}

}  // namespace

Status LogCollector::space(const sqlite::SpaceRow& row) {
  names_[row.id] = row.name;
  return {};
}

Status LogCollector::record(std::int64_t space, RecordKind kind, std::string_view bytes) {
  records_.push_back({names_.at(space), kind, std::string(bytes)});
  return {};
}

Result<std::vector<std::string>> replay_until(const std::string& directory,
                                              const std::string& later_directory,
                                              const LogCollector& later_log,
                                              std::uint64_t at_millis) {
  std::vector<std::string> replayed;
  if (!may_exist(history::archive_path(later_directory))) return replayed;
  const auto later = open_later_history(later_directory, later_log);
  if (!later) return later.error();
  const auto storage = SqliteStorage::open({.directory = directory});
  if (!storage) return storage.error();
  auto clocks = load_clocks(**storage);
  if (!clocks) return std::move(clocks).error();

  for (const auto& [id, space] : later_log.names()) {
    const HistoryPolicy policy = (*later)->policy(space);
    if (!policy.is_kept() || is_system_space(space)) continue;
    const auto version =
        history::version_until(**later, space, HybridTime::from_millis(at_millis, 0xFFFF));
    if (!version) return cannot_replay(space, version.error().message);
    Status status =
        clocks->contains(space) ? Status() : add_space(directory, space, policy, **storage);
    if (status) status = append_events(**later, space, (*clocks)[space], *version, **storage);
    if (!status) return std::move(status).error();
    replayed.push_back(space);
  }
  if (!replayed.empty()) {  // the catalog describes the spaces as they were before
    PersistBatch batch;
    batch.dropped.emplace_back(catalog_space);
    REJOIN_TRY((*storage)->write(batch));
  }
  if (auto closed = (*storage)->close(); !closed) return std::move(closed).error();
  return replayed;
}

}  // namespace rejoin::node::s3
