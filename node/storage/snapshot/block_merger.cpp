#include "storage/snapshot/block_merger.h"

#include <utility>
#include <vector>

namespace rejoin::node::sqlite {

BlockMerger::BlockMerger(Connection& connection, BlockWriter writer)
    : connection_(&connection), writer_(std::move(writer)) {}

Result<BlockMerger> BlockMerger::prepare(Connection& connection, std::size_t block_bytes) {
  auto writer = BlockWriter::prepare(connection, block_bytes);
  if (!writer) return std::move(writer).error();
  BlockMerger merger(connection, *std::move(writer));
  const std::string select = std::string(select_blocks) + covering_block;
  const Status prepared = connection.prepare_all({
      {&merger.select_, select.c_str()},
      {&merger.remove_, "DELETE FROM blocks WHERE space = ? AND first = ?"},
      {&merger.remove_some_,
       "DELETE FROM blocks WHERE rowid IN (SELECT rowid FROM blocks WHERE space = ? LIMIT 64)"},
  });
  if (!prepared) return prepared.error();
  return merger;
}

Status BlockMerger::merge(SpaceRow& space, const Changes::Cells& changes, const Pause& pause) {
  constexpr std::size_t run_bytes_max = 256u << 10;
  if (space.cells.rows == 0) {
    writer_.begin_run(space, {});
    if (auto status = writer_.end_run({}); !status) return status;
  }
  for (Cursor cursor{changes.begin(), changes.begin()}; cursor.end != changes.end();) {
    for (std::size_t bytes = 0; cursor.end != changes.end() && bytes < run_bytes_max;
         ++cursor.end) {
      bytes += cursor.end->first.size() + cursor.end->second.size();
    }
    while (cursor.next != cursor.end) {
      if (auto status = merge_run(space, cursor); !status) return status;
      pause();
    }
  }
  return {};
}

Status BlockMerger::remove_all(std::int64_t space, const Pause& pause) {
  while (true) {
    if (auto status = remove_some_.bind(1, space).run(); !status) return status;
    if (sqlite3_changes(connection_->handle()) == 0) return {};
    pause();
  }
}

// Rewrites the block that covers the next change. If deletions leave little of it, the following
// blocks join the run.
Status BlockMerger::merge_run(SpaceRow& space, Cursor& changes) {
  changes.has_deleted = false;
  Result<BlockEnd> end = merge_block(space, changes.next->first, true, changes);
  while (end && changes.has_deleted && writer_.is_underfull()) {
    const BlockEnd next = *end;
    if (!next) break;
    end = merge_block(space, *next, false, changes);
  }
  return end ? writer_.end_run(*end) : Status(end.error());
}

Result<BlockEnd> BlockMerger::merge_block(SpaceRow& space, std::string_view key, bool begins_run,
                                          Cursor& changes) {
  const Result<bool> found = select_.bind(1, space.id).bind_blob(2, key).step();
  if (!found) return found.error();
  if (!*found) return missing_block(*connection_, space.id, key);
  // The row must be deleted before a new block can take its key.
  std::vector<std::pair<std::string, std::string>> stored;
  const std::string first(select_.bytes(1));
  const std::int64_t checksum = select_.integer(2);
  Result<BlockEnd> read =
      read_block(*connection_, select_, [&](std::string_view cell, std::string_view bytes) {
        stored.emplace_back(cell, bytes);
        return Status();
      });
  select_.reset();
  if (!read) return read;
  const BlockEnd& end = *read;
  if (first > key || (end && *end <= key) || (!begins_run && first != key)) {
    return missing_block(*connection_, space.id, key);
  }
  space.cells.remove(checksum);
  Status status = remove_.bind(1, space.id).bind_blob(2, first).run();

  if (begins_run) writer_.begin_run(space, first);
  for (const auto& [cell, bytes] : stored) {
    if (status) status = add_before(cell, changes);
    if (changes.next != changes.end && changes.next->first == cell) {
      changes.has_deleted |= changes.next->second.empty();
    } else if (status) {
      status = writer_.add(cell, bytes);
    }
  }
  if (status) status = add_before(end, changes);
  if (!status) return std::move(status).error();
  return read;
}

Status BlockMerger::add_before(std::optional<std::string_view> limit, Cursor& changes) {
  for (; changes.next != changes.end && (!limit || changes.next->first < *limit); ++changes.next) {
    const auto& [key, bytes] = *changes.next;
    if (bytes.empty()) continue;
    if (auto status = writer_.add(key, bytes); !status) return status;
  }
  return {};
}

}  // namespace rejoin::node::sqlite
