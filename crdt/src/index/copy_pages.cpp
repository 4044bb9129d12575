// Copying the stored cells of a paged document in pages.
//
// The sender keeps no state. A page first repeats the cells before the cursor that checkpoints have
// changed since the previous page, as the journal lists them, and then advances the cursor.
#include <algorithm>

#include "cells/packing.h"
#include "index/checkpoint_index.h"
#include "index/partial_copy.h"
#include "rejoin/crdt/codec.h"

namespace rejoin {

struct CheckpointIndex::CopyPosition {
  std::uint64_t passed = 0;      // CopyPage::passed
  std::uint64_t checkpoint = 0;  // the cells before the cursor are at least this recent
  std::uint64_t link = 0;
  std::uint64_t newest = 0;  // and at most this recent
  std::uint64_t newest_link = 0;
  std::uint64_t repeated = 0;  // keys of the next journal entry
  bool is_at_end = false;
  std::string cursor = {};

  std::string encoded() const {
    std::string bytes;
    Writer out(bytes);
    out.varint(passed);
    out.varint(checkpoint);
    out.fixed64(link);
    out.varint(newest);
    out.fixed64(newest_link);
    out.varint(repeated);
    out.u8(is_at_end ? 1 : 0);
    out.raw(cursor);
    return bytes;
  }

  static std::optional<CopyPosition> decode(std::string_view bytes) {
    Reader in(bytes);
    const CopyPosition position{
        in.varint(),  in.varint(), in.fixed64(), in.varint(),
        in.fixed64(), in.varint(), in.u8() != 0, std::string(in.raw(in.remaining()))};
    return in.ok() ? std::optional(position) : std::nullopt;
  }
};

class CheckpointIndex::PageWriter {
 public:
  // `partial` is null for a complete copy.
  PageWriter(CopyPage& page, std::size_t bytes, PartialCopy* partial)
      : page_(page), bytes_left_(std::max<std::size_t>(bytes, 1)), partial_(partial) {}

  bool is_full() const { return bytes_left_ == 0; }
  // Call it before adding a cell, unless the cells before that one were just added.
  void move_to(CellSource& source, std::string_view key) {
    if (partial_ != nullptr) partial_->read_above(source, key);
  }
  // `was_passed`: an earlier page may have had the cell.
  void add(std::string_view key, std::string_view bytes, bool was_passed) {
    std::size_t cost = sizeof(Document::StoredCell) + key.size() + bytes.size();
    if (partial_ == nullptr || partial_->contains(key, bytes)) {
      page_.cells.push_back({std::string(key), std::string(bytes)});
    } else if (was_passed && !is_index_key(key)) {
      page_.cells.push_back({std::string(key), {}});
    } else {
      cost /= skipped_pages_per_page;
    }
    bytes_left_ -= std::min(bytes_left_, cost);
  }

 private:
  static constexpr std::size_t skipped_pages_per_page = 8;  // bounds the time of one request

  CopyPage& page_;
  std::size_t bytes_left_;
  PartialCopy* partial_;
};

// False for a checkpoint that was lost with the disk's last writes, or by a restore.
bool CheckpointIndex::descends_from(std::uint64_t checkpoint, std::uint64_t link) const {
  if (checkpoint > durable_.number) return pending_ && pending_->link == link;
  if (checkpoint == durable_.number) return durable_.link == link;
  const std::optional<std::string> next = read_cell(source_, JournalEntry::key(checkpoint + 1));
  return next && JournalEntry::decode(*next).previous_link == link;
}

// Returns false if the journal does not lead from the position to the last checkpoint.
bool CheckpointIndex::copy_changes(CopyPosition& position, PageWriter& page) const {
  while (position.checkpoint < durable_.number) {
    const std::string entry_key = JournalEntry::key(position.checkpoint + 1);
    const std::optional<std::string> encoded = read_cell(source_, entry_key);
    if (!encoded) return false;
    JournalEntry entry = JournalEntry::decode(*encoded);
    if (entry.previous_link != position.link) return false;
    entry.keys.push_back(entry_key);
    for (; position.repeated < entry.keys.size(); ++position.repeated) {
      if (page.is_full()) return true;
      const std::string& key = entry.keys[position.repeated];
      if (!position.is_at_end && key >= position.cursor) continue;
      page.move_to(source_, key);
      page.add(key, read_cell(source_, key).value_or(""), true);
    }
    ++position.checkpoint;
    position.link = hash_bytes(*encoded).low;
    position.repeated = 0;
  }
  return position.checkpoint == durable_.number && position.link == durable_.link;
}

Result<CopyPage> CheckpointIndex::copy_page(const std::string& after, std::size_t bytes) const {
  if (durable_.header.empty()) {
    return make_error(ErrorCode::not_found, "the document has no checkpoint yet");
  }
  CopyPage page;
  page.after = after;
  std::string_view in_cells = after;
  const std::optional<Clock> base = PartialCopy::take_base(in_cells);
  std::optional<PartialCopy> partial;
  if (base) {
    REJOIN_TRY_ASSIGN(StoredHeader header, StoredHeader::decode(durable_.header));
    if (!partial.emplace(std::move(header), *base).is_possible()) {
      partial.reset();
      in_cells = {};
    }
  }
  PageWriter out(page, bytes, partial ? &*partial : nullptr);
  const std::optional<CopyPosition> asked = CopyPosition::decode(in_cells);
  CopyPosition position = asked.value_or(CopyPosition());
  if (!asked || !descends_from(position.newest, position.newest_link) ||
      !copy_changes(position, out)) {
    page.restarts = true;
    page.cells.clear();
    position = {0, durable_.number, durable_.link};
  }

  if (position.checkpoint == durable_.number && !position.is_at_end) {
    position.is_at_end = true;
    out.move_to(source_, position.cursor);
    scan_cells(source_, std::string(position.cursor),
               [&](std::string_view key, std::string_view content) {
                 position.is_at_end = !out.is_full();
                 position.cursor = key;
                 if (!position.is_at_end) return false;
                 out.add(key, content, false);
                 if (!is_index_key(key)) position.passed += node_overhead_bytes + content.size();
                 return true;
               });
  }
  // The source may have moved on to the pending checkpoint. If it has not by now, every cell that
  // was read belongs to the durable one.
  const std::string root = read_cell(source_, summary_key({})).value_or("");
  const RootSummary newest = RootSummary::decode(root);
  position.newest = newest.journal.end - 1;
  position.newest_link = newest.link;
  if (position.checkpoint == durable_.number && position.is_at_end &&
      newest.link == durable_.link) {
    if (!partial) page.cells.push_back({summary_key({}), root});
    page.header = durable_.header;
  }
  page.passed = position.passed;
  page.position =
      base && partial ? PartialCopy::position(*base, position.encoded()) : position.encoded();
  return page;
}

std::string CopyPage::encoded() const {
  std::string plain;
  Writer out(plain);
  out.bytes(after);
  out.u8(restarts ? 1 : 0);
  out.bytes(position);
  out.bytes(header);
  out.varint(passed);
  out.varint(total);
  for (const auto& [key, bytes] : cells) {
    out.bytes(key);
    out.bytes(bytes);
  }
  return packed(plain);
}

Result<CopyPage> CopyPage::decode(std::string_view bytes) {
  const Result<std::string> plain = unpacked(bytes, "page");
  if (!plain) return plain.error();
  Reader in(*plain);
  CopyPage page;
  page.after = in.bytes(in.remaining());
  page.restarts = in.varint_at_most(1) != 0;
  page.position = in.bytes(in.remaining());
  page.header = in.bytes(in.remaining());
  page.passed = in.varint();
  page.total = in.varint();
  while (in.ok() && !in.at_end()) {
    Document::StoredCell& cell = page.cells.emplace_back();
    cell.key = in.bytes(in.remaining());
    cell.bytes = in.bytes(in.remaining());
  }
  if (!in.ok() || page.position.empty()) {
    return make_error(ErrorCode::malformed, "a page of a copy cannot be parsed");
  }
  return page;
}

}  // namespace rejoin
