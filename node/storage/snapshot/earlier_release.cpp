#include "storage/snapshot/earlier_release.h"

#include <string>
#include <utility>

namespace rejoin::node::sqlite {

Status RemovalCollector::cell(std::int64_t space, std::string_view key, std::string_view bytes) {
  if (has_removals(bytes)) cells[space].push_back({std::string(key), std::string(bytes)});
  return {};
}

Status CellConverter::space(const SpaceRow& row) {
  const auto found = removals_.cells.find(row.id);
  if (found == removals_.cells.end()) return to_.space(row);
  SpaceRow converted = row;
  REJOIN_TRY_ASSIGN(converted.header, header_for_earlier_release(row.header, found->second));
  return to_.space(converted);
}

Status CellConverter::flush() {
  StoredCells cells = std::exchange(sequence_, {});
  REJOIN_TRY(join_segments(cells));
  for (const auto& [key, bytes] : cells) REJOIN_TRY(to_.cell(space_, key, bytes));
  return {};
}

Status CellConverter::cell(std::int64_t space, std::string_view key, std::string_view bytes) {
  if (!is_segment_key(key)) {
    REJOIN_TRY(flush());
    bytes = cell_without_removals(bytes);
    if (bytes.empty()) return {};
    if (!lists_segments(bytes)) return to_.cell(space, key, bytes);
    space_ = space;
  }
  sequence_.push_back({std::string(key), std::string(bytes)});
  return {};
}

Status CellConverter::record(std::int64_t space, RecordKind kind, std::string_view bytes) {
  REJOIN_TRY(flush());
  return to_.record(space, kind, bytes);
}

Status CellConverter::end() {
  REJOIN_TRY(flush());
  return to_.end();
}

}  // namespace rejoin::node::sqlite
