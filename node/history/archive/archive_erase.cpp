// Destroying what events of an archive wrote at some places.
//
// Chunks are written anew, a few at a time, with redacted events (redact.h) in the place of those
// that wrote there. Links and all else stay. An erasure is remembered for good: events that were
// missing here may come at any time.
#include <algorithm>
#include <array>
#include <filesystem>
#include <utility>

#include "history/archive/archived_space.h"
#include "history/archive/file/archive_file.h"
#include "rejoin/crdt/history.h"
#include "rejoin/crdt/reserved.h"
#include "storage/tail.h"

namespace rejoin::node::history {
namespace {

constexpr std::int64_t chunks_a_turn = 64;

Status erase_chunk(ArchiveFile& file, const ArchivedSpace& space, ChunkId id) {
  auto events = file.read_chunk(id);
  if (!events.ok()) return std::move(events).error();
  std::vector<LinkedEvent> redacted = *events;
  bool any = false;
  for (LinkedEvent& linked : redacted) {
    auto rest = without_erased(space, linked.event, false);
    if (!rest.ok()) return std::move(rest).error();
    any = any || *rest != linked.event;
    linked.event = *std::move(rest);
  }
  if (!any) return {};
  std::set<std::int64_t> before;
  std::set<std::int64_t> after = {place_below(space.id, {})};
  for (const LinkedEvent& linked : *events) add_places(space.id, *linked.event, before);
  for (const LinkedEvent& linked : redacted) add_places(space.id, *linked.event, after);
  for (const std::int64_t place : before) {
    if (after.contains(place)) continue;
    auto status = file.statements->drop_touched.bind(1, place).bind(2, id).run();
    if (!status.ok()) return status;
  }
  return file.change_chunk(space, id, redacted);
}

// Of the states from before it.
Status erase_states(ArchiveFile& file, ArchivedSpace& space, const Archive::Erasure& erasure) {
  std::vector<State> after;
  for (State& state : space.states) {
    if (state.clock.includes(erasure.version)) {
      after.push_back(state);
    } else {
      state.hash.reset();  // they no longer are what they were
    }
  }
  if (space.states.empty()) return {};
  return file.states->erase(space.id, erasure.place, after);
}

Status erase_from(ArchiveFile& file, ArchivedSpace& space, ChunkId from) {
  auto chunks = file.read_places(place_below(space.id, {}), from, chunks_a_turn);
  if (!chunks.ok()) return std::move(chunks).error();
  auto keep_place =
      file.connection->prepare("UPDATE erasures SET next = ? WHERE space = ? AND next IS NOT NULL");
  if (!keep_place.ok()) return std::move(keep_place).error();
  const bool are_last = std::ssize(*chunks) < chunks_a_turn;
  const ChunkId next = chunks->empty() ? from : chunks->back() + 1;
  const auto write = [&]() -> Status {
    for (const ChunkId id : *chunks) {
      if (auto status = erase_chunk(file, space, id); !status.ok()) return status;
    }
    for (const auto& [id, open] : space.erasures) {
      if (!are_last || !open.next) continue;
      if (auto status = erase_states(file, space, open.erasure); !status.ok()) return status;
    }
    return keep_place->bind(1, next).bind(2, space.id).run();
  };
  if (auto status = file.in_transaction(write); !status.ok()) return status;
  for (auto& [id, open] : space.erasures) {
    if (!open.next) continue;
    open.next = next;
    open.is_scanned = are_last;
  }
  return {};
}

}  // namespace

Result<std::vector<std::string>> spaces_with_open_erasures(ArchiveFile& file) {
  REJOIN_TRY_ASSIGN(
      sqlite::Statement query,
      file.connection->prepare("SELECT name FROM spaces WHERE id IN "
                               "(SELECT space FROM erasures WHERE next IS NOT NULL)"));
  return ArchiveFile::read_names(query);
}

Status read_erasures(ArchiveFile& file, ArchivedSpace& space) {
  sqlite::Statement* const query = &file.statements->erasures.bind(1, space.id);
  while (true) {
    auto row = query->step();
    if (!row.ok()) return std::move(row).error();
    if (!*row) return {};
    OpenErasure open;
    Archive::Erasure& erasure = open.erasure;
    erasure.id = query->bytes(1);
    erasure.place.depth = static_cast<std::size_t>(query->integer(2));
    const std::string_view digest = query->bytes(3);
    auto version = Clock::decode(query->bytes(4));
    if (digest.size() != sizeof(Digest) || !version.ok()) {
      query->reset();
      return file.connection->corrupt("erasure " + erasure.id + " of the history is damaged");
    }
    std::ranges::copy(digest, erasure.place.digest.bytes.begin());
    erasure.version = *std::move(version);
    erasure.time = HybridTime{static_cast<std::uint64_t>(query->integer(5))};
    if (!query->is_null(6)) open.next = query->integer(6);
    space.add(std::move(open));
  }
}

Result<EventPtr> without_erased(const ArchivedSpace& space, const EventPtr& event,
                                bool was_missing) {
  if (space.erasures.empty()) return event;
  const auto covers = [&](const Archive::Erasure& erasure) {
    const Sequence seen = erasure.version.get(event->writer());
    return seen > 0 ? event->first() <= seen : was_missing && event->time() <= erasure.time;
  };
  std::vector<Path> paths = paths_of(*event);
  if (event->is_redacted()) {
    for (Written& write : writes_of(*event)) {
      if (write.kind == Written::Kind::destroyed) paths.push_back(std::move(write.path));
    }
  }
  const auto is_erased = [&](const Path& place) {
    // The requests of releases up to 0.3.0 name one type.
    return std::ranges::any_of(
        std::array{HiddenPlace::of_name(place), HiddenPlace::of(place)}, [&](const HiddenPlace& one) {
          const auto [first, last] = space.erased_places.equal_range(one);
          return std::any_of(first, last, [&](const auto& entry) { return covers(*entry.second); });
        });
  };
  std::set<HiddenPlace> gone;
  for (const Path& path : paths) {
    const auto above = [&](std::size_t depth) {
      const auto steps = std::span(path.steps()).first(depth);
      return Path(std::vector<Step>(steps.begin(), steps.end()));
    };
    for (const std::size_t depth : space.erased_depths) {
      if (depth > path.depth()) break;
      if (is_erased(above(depth))) gone.insert(HiddenPlace::of(above(depth)));
      if (std::ranges::any_of(mirrored_places(path.steps(), depth), is_erased)) {
        gone.insert(HiddenPlace::of(above(mirror_depth + depth)));
      }
    }
  }
  if (gone.empty()) return event;
  return redact(event, std::vector<HiddenPlace>(gone.begin(), gone.end()));
}

bool Archive::knows_erasure(const std::string& space, const std::string& id) const {
  const std::lock_guard guard(mutex_);
  const Result<ArchivedSpace*> known = find(space);  // begin_erasure() reports a failure
  return known.ok() && (*known == nullptr || (*known)->erasures.contains(id));
}

Status Archive::begin_erasure(const std::string& space, const Erasure& erasure) {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(ArchivedSpace* const known, find(space));
  if (known == nullptr || known->erasures.contains(erasure.id)) return {};
  auto put = file_->connection->prepare("INSERT INTO erasures VALUES(?, ?, ?, ?, ?, ?, 0)");
  if (!put.ok()) return std::move(put).error();
  const std::string version = erasure.version.encoded();
  auto status = put->bind(1, known->id)
                    .bind_text(2, erasure.id)
                    .bind(3, static_cast<std::int64_t>(erasure.place.depth))
                    .bind_blob(4, erasure.place.digest.view())
                    .bind_blob(5, version)
                    .bind(6, static_cast<std::int64_t>(erasure.time.value))
                    .run();
  if (!status.ok()) return status;
  known->add({erasure, ChunkId{0}});
  return sqlite::sync_log(file_->connection->handle());
}

Result<bool> Archive::erase_some() {
  const std::lock_guard guard(mutex_);
  for (const auto& [name, space] : spaces_) {
    std::optional<ChunkId> from;
    for (const auto& [id, open] : space->erasures) {
      if (open.next && !open.is_scanned) from = std::min(from.value_or(*open.next), *open.next);
    }
    if (!from) continue;
    if (auto status = erase_from(*file_, *space, *from); !status.ok())
      return std::move(status).error();
    return true;
  }
  return false;
}

Status Archive::finish_erasures() {
  const std::lock_guard guard(mutex_);
  const bool any = std::ranges::any_of(
      spaces_, [](const auto& entry) { return entry.second->has_open_erasure(); });
  if (!any) return {};
  hold_.end();
  if (auto status = file_->connection->scrub(); !status.ok()) return status;
  std::error_code ignored;  // there is one only where a copy was opened
  std::filesystem::remove(unused_log_path(options_.directory), ignored);
  auto status = file_->connection->execute("UPDATE erasures SET next = NULL");
  if (!status.ok()) return status;
  for (const auto& [name, space] : spaces_) {
    for (auto& [id, open] : space->erasures) open.next.reset();
  }
  std::erase_if(spaces_, [](const auto& entry) { return !entry.second->is_kept; });
  return {};
}

}  // namespace rejoin::node::history
