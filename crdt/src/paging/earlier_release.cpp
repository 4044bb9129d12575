// Copies for peers of release 0.2.0.
#include <map>
#include <string_view>

#include "cells/stored_removals.h"
#include "paging/pager.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/reserved.h"
#include "store/store.h"
#include "types/view_access.h"

namespace rejoin {

namespace {

// No position begins like this, so a copy starts again if its receiver is upgraded meanwhile.
constexpr std::string_view converted_mark = "\xfe\xfe\xfe\xfe\xfe\xfe\xfe\xfe\xfe\xfe";

// Every cell with a subtree removal is in the garbage queue.
StoredCells cells_with_removals(const Pager& pager, const RootSummary& root) {
  std::map<std::string, std::string> found;
  std::size_t bytes = 0;
  for (std::uint64_t number = root.garbage.first; number < root.garbage.end; ++number) {
    const std::optional<std::string> entry = read_cell(*pager.source(), GarbageEntry::key(number));
    if (!entry) continue;
    for (const std::string& key : GarbageEntry::decode(*entry).keys) {
      std::string cell = read_cell(*pager.source(), key).value_or("");
      if (!has_removals(cell) || found.contains(key)) continue;
      cell.resize(cell.size() - without_removals(cell).size());
      bytes += subtree_removal_bytes + key.size() + cell.size();
      if (bytes > pager.cache().load_bytes_max) {
        throw LoadError(too_much_to_load(pager.cache().load_bytes_max));
      }
      found[key] = std::move(cell);
    }
  }
  StoredCells cells;
  for (auto& [key, cell] : found) cells.push_back({key, std::move(cell)});
  return cells;
}

Status convert_page(const Document& document, CopyPage& page) {
  std::string expiries;
  Writer out(expiries);
  encode(Step{Type::map, expiry_map}, out);
  std::erase_if(page.cells, [&](const Document::StoredCell& cell) {
    return cell.key.starts_with(ExpiryIndex::prefix) || cell.key.starts_with(ScoreIndex::prefix) ||
           is_unknown_to_earlier_release(cell.key, {}) ||
           (cell.key.starts_with(expiries) && is_index_key(cell.key));
  });
  const Pager& pager = *ViewAccess::store(document.root())->pager;
  for (Document::StoredCell& head : page.cells) {
    if (is_index_key(head.key) || !lists_segments(head.bytes)) continue;
    // If the source has moved on, this reads a later version, which the next page repeats.
    StoredCells parts;
    std::size_t bytes = 0;
    REJOIN_TRY(pager.source()->scan(head.key, [&](std::string_view key, std::string_view content) {
      if (without_segment(key) != head.key) return false;
      parts.push_back({std::string(key), std::string(content)});
      return (bytes += content.size()) <= pager.cache().load_bytes_max;
    }));
    if (bytes > pager.cache().load_bytes_max) return too_much_to_load(pager.cache().load_bytes_max);
    REJOIN_TRY(join_segments(parts));
    head.bytes = parts.empty() ? std::string() : std::move(parts.front().bytes);
  }
  for (auto& [key, bytes] : page.cells) {
    if (!is_index_key(key)) bytes = std::string(cell_without_removals(bytes));
  }
  if (page.header.empty()) return {};
  RootSummary root = RootSummary::decode(page.cells.back().bytes);
  StoredCells removals;
  std::optional<std::string> stored;
  REJOIN_TRY(catch_load_error([&] {
    removals = cells_with_removals(pager, root);
    stored = read_cell(*pager.source(), summary_key({}));
  }));
  if (stored != page.cells.back().bytes)
    return make_error(ErrorCode::busy, "the cells have changed");
  REJOIN_TRY_ASSIGN(page.header, header_for_earlier_release(page.header, removals));
  root.header = RootSummary::hash_of(page.header, false);
  page.cells.back() = root.cell();
  return {};
}

}  // namespace

Result<CopyPage> copy_page_for_earlier_release(const Document& document,
                                               const std::string& position, std::size_t bytes) {
  const bool continues = position.starts_with(converted_mark);
  REJOIN_TRY_ASSIGN(
      CopyPage page,
      copy_page(document, continues ? position.substr(converted_mark.size()) : "", bytes));
  REJOIN_TRY(convert_page(document, page));
  page.after = position;
  page.position.insert(0, converted_mark);
  return page;
}

}  // namespace rejoin
