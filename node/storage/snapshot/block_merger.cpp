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
  const std::string select = std::string(select_blocks) + " WHERE space = ? AND first = ?";
  const Status prepared = connection.prepare_all({
      {&merger.at_or_before_,
       "SELECT first FROM blocks WHERE space = ? AND first <= ? ORDER BY first DESC LIMIT 1"},
      {&merger.after_,
       "SELECT first FROM blocks WHERE space = ? AND first > ? ORDER BY first LIMIT 1"},
      {&merger.select_, select.c_str()},
      {&merger.remove_, "DELETE FROM blocks WHERE space = ? AND first = ?"},
  });
  if (!prepared) return prepared.error();
  return merger;
}

Status BlockMerger::merge(SpaceRow& space, const Changes::Cells& changes) {
  for (Cursor cursor{changes.begin(), changes.end()}; cursor.next != cursor.end;) {
    const auto before = cursor.next;
    if (auto status = merge_run(space, cursor); !status) return status;
    if (cursor.next == before) return connection_->corrupt("its blocks are out of order");
  }
  return {};
}

Result<BlockMerger::BlockKey> BlockMerger::find(Statement& query, std::int64_t space,
                                                std::string_view key) {
  const Result<bool> found = query.bind(1, space).bind_blob(2, key).step();
  if (!found) return found.error();
  BlockKey first = *found ? BlockKey(query.bytes(0)) : std::nullopt;
  query.reset();
  return first;
}

// Rewrites the block that covers the next change. If deletions leave little of it, the following
// blocks join the run.
Status BlockMerger::merge_run(SpaceRow& space, Cursor& changes) {
  const std::string_view key = changes.next->first;
  Result<BlockKey> block = find(at_or_before_, space.id, key);
  if (block && !*block) block = find(after_, space.id, key);  // the key precedes all blocks
  if (!block) return std::move(block).error();
  changes.has_deleted = false;
  for (BlockKey first = *std::move(block); first;) {
    auto next = find(after_, space.id, *first);
    if (!next) return std::move(next).error();
    if (auto status = merge_block(space, *first, changes); !status) return status;
    first = *std::move(next);
    if (!first) break;
    if (auto status = add_before(space, *first, changes); !status) return status;
    if (!changes.has_deleted || !writer_.is_underfull()) return writer_.end_run();
  }
  if (auto status = add_before(space, std::nullopt, changes); !status) return status;
  return writer_.end_run();
}

Status BlockMerger::merge_block(SpaceRow& space, const std::string& first, Cursor& changes) {
  const Result<bool> found = select_.bind(1, space.id).bind_blob(2, first).step();
  if (!found) return found.error();
  if (!*found) {
    return connection_->corrupt("the block from " + describe_cell(space.id, first) + " is missing");
  }
  // The row must be deleted before a new block can take its key.
  std::vector<std::pair<std::string, std::string>> stored;
  Status status =
      read_block(*connection_, select_, [&](std::string_view key, std::string_view bytes) {
        stored.emplace_back(key, bytes);
        return Status();
      });
  space.cells.remove(select_.integer(2));
  select_.reset();
  if (status) status = remove_.bind(1, space.id).bind_blob(2, first).run();
  if (!status) return status;

  for (const auto& [key, bytes] : stored) {
    if (auto added = add_before(space, key, changes); !added) return added;
    const bool is_changed = changes.next != changes.end && changes.next->first == key;
    if (is_changed) {
      changes.has_deleted |= changes.next->second.empty();
    } else if (auto kept = writer_.add(space, key, bytes); !kept) {
      return kept;
    }
  }
  return {};
}

Status BlockMerger::add_before(SpaceRow& space, std::optional<std::string_view> limit,
                               Cursor& changes) {
  for (; changes.next != changes.end && (!limit || changes.next->first < *limit); ++changes.next) {
    const auto& [key, bytes] = *changes.next;
    if (bytes.empty()) continue;
    if (auto status = writer_.add(space, key, bytes); !status) return status;
  }
  return {};
}

}  // namespace rejoin::node::sqlite
