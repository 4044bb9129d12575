// Opening an archive, writing to it, and copying it.
#include "history/archive/archive.h"

#include <utility>

#include "history/archive/archived_space.h"
#include "history/archive/file/archive_file.h"
#include "rejoin/crdt/assert.h"
#include "storage/tail.h"

namespace rejoin::node::history {

Archive::Archive(ArchiveOptions options) : options_(std::move(options)) {}

Archive::~Archive() = default;

Result<std::unique_ptr<Archive>> Archive::open(ArchiveOptions options) {
  auto file = ArchiveFile::open(options);
  if (!file.ok()) return std::move(file).error();
  REJOIN_TRY(restore_last_chunk(**file));
  std::unique_ptr<Archive> archive(new Archive(std::move(options)));
  archive->file_ = *std::move(file);
  if (archive->options_.read_only) return archive;
  REJOIN_TRY_ASSIGN(const auto erasing, spaces_with_open_erasures(*archive->file_));
  for (const std::string& space : erasing) REJOIN_TRY(archive->find(space));
  return archive;
}

Result<StoreFile> Archive::hold_file() {
  const std::lock_guard guard(mutex_);
  return hold_.begin(*file_->connection);
}

bool Archive::is_file_held() const {
  const std::lock_guard guard(mutex_);
  return hold_.is_held();
}

void Archive::release_file() {
  const std::lock_guard guard(mutex_);
  hold_.end();
}

// ---- Writing ----

void Archive::add(const std::string& space, const EventPtr& event) {
  const std::lock_guard guard(mutex_);
  ArchivedSpace* known = find_and_keep(space).value_or(nullptr);
  REJOIN_ASSERT(known != nullptr);
  known->add(event);
  grown_.notify_all();
}

void Archive::skip(const std::string& space, const Clock& clock, bool placed) {
  const std::lock_guard guard(mutex_);
  ArchivedSpace* known = find_and_keep(space).value_or(nullptr);
  REJOIN_ASSERT(known != nullptr);
  for (const auto& [replica, sequence] : clock) known->skip({replica, sequence}, placed);
  grown_.notify_all();
}

Status Archive::store() {
  const std::lock_guard guard(mutex_);
  std::vector<ArchivedSpace*> due;
  for (const auto& [name, space] : spaces_) {
    // A gap is written at once: where in the order it is, the store's log does not say.
    if (space->new_gaps.empty() && space->newest_bytes < options_.stored_bytes_min) continue;
    if (space->newest.size() >= chunk_events || space->newest_bytes >= chunk_bytes ||
        !space->new_gaps.empty()) {
      due.push_back(space.get());
    }
  }
  for (ArchivedSpace* space : due) {
    if (auto status = write_chunks(*file_, *space, false); !status.ok()) return status;
  }
  return {};
}

Status Archive::store_gaps(const std::string& space) {
  const std::lock_guard guard(mutex_);
  ArchivedSpace* known = find_kept(space);
  if (known == nullptr || known->new_gaps.empty()) return {};
  return write_chunks(*file_, *known, false);
}

Status Archive::store_all(const std::string& space, const CheckpointRecord* checkpoint) {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(ArchivedSpace* const known, find_and_keep(space));
  REJOIN_ASSERT(known != nullptr);
  needs_sync_ = true;
  REJOIN_TRY(write_chunks(*file_, *known, true));
  return checkpoint == nullptr ? Status() : put_state(*file_, *known, *checkpoint);
}

Status Archive::sync() {
  const std::lock_guard guard(mutex_);
  return sync_locked();
}

Status Archive::sync_locked() {
  if (needs_sync_) REJOIN_TRY(sqlite::sync_log(file_->connection->handle()));
  needs_sync_ = false;
  return {};
}

void Archive::confirm() {
  const std::lock_guard guard(mutex_);
  for (const auto& [name, space] : spaces_) space->last_is_confirmed = true;
}

// Nothing changes in memory unless all of it is written.
Status write_chunks(ArchiveFile& file, ArchivedSpace& space, bool all) {
  if (space.newest.empty() && space.new_gaps.empty()) return {};
  std::size_t begin = 0;
  ChunkId next = file.last_chunk + 1;
  ChangedWriters writers(space);
  // Of the last chunk of those only a whole one, but for `rest`.
  const auto write_up_to = [&](std::size_t limit, bool rest) -> Status {
    while (begin < limit) {
      const std::size_t end = end_of_chunk(space.newest, begin, limit);
      if (end == limit && !rest && !is_whole_chunk(space.newest, begin, end)) return {};
      const std::vector<LinkedEvent> events(
          space.newest.begin() + static_cast<std::ptrdiff_t>(begin),
          space.newest.begin() + static_cast<std::ptrdiff_t>(end));
      auto status = file.write_chunk(
          space, [&](const ReplicaId& id) -> ArchivedWriter& { return writers.get(id); },
          space.newest_links, events, next);
      if (!status.ok()) return status;
      begin = end;
      ++next;
    }
    return {};
  };
  const auto write = [&]() -> Status {
    for (auto gap = space.new_gaps.begin(); gap != space.new_gaps.end();) {
      const std::size_t before = gap->before;
      if (auto status = write_up_to(before, true); !status.ok()) return status;
      for (; gap != space.new_gaps.end() && gap->before == before; ++gap) {
        auto status = file.write_gap(space, writers.get(gap->gap.writer), *gap, next);
        if (!status.ok()) return status;
      }
      next += chunks_reserved;
    }
    return write_up_to(space.newest.size(), all);
  };
  if (auto status = file.in_transaction(write); !status.ok()) return status;
  for (std::size_t i = 0; i < begin; ++i) {
    const std::size_t bytes = space.newest[i].event->encoded().size();
    space.newest_bytes -= bytes;
    space.written += bytes;
    space.newest_links.erase(space.newest[i].event->id());
  }
  space.newest.erase(space.newest.begin(),
                     space.newest.begin() + static_cast<std::ptrdiff_t>(begin));
  space.new_gaps.clear();
  writers.adopt();
  file.last_chunk = next - 1;
  return {};
}

}  // namespace rejoin::node::history
