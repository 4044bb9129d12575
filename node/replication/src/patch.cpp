#include "store/patch.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

namespace rejoin::node {
namespace {

// Most scans end after a cell or two, so the first range is short.
constexpr std::size_t first_range_cells = 1;
constexpr std::size_t range_cells_max = 256;
constexpr std::size_t range_bytes_max = 256U << 10;

// The cells of a patch in a range of keys.
struct PatchRange {
  StoredCells cells;
  std::optional<std::string> end;  // unset: it has all further keys
  std::size_t bytes = 0;
  std::size_t next = 0;

  bool add(std::string_view key, std::string_view stored, std::size_t cells_max) {
    if (cells.size() == cells_max || bytes > range_bytes_max) {
      end = key;
      return false;
    }
    bytes += stored.size();
    cells.push_back({std::string(key), std::string(patch::decode(stored))});
    return true;
  }

  // Visits the remaining cells up to and including `last`. Returns false to end the scan.
  bool visit_until(std::optional<std::string_view> last, const CellSource::Visitor& visit) {
    while (next < cells.size() && (!last || cells[next].key <= *last)) {
      const auto& [key, content] = cells[next++];
      if (!content.empty() && !visit(key, content)) return false;
    }
    return true;
  }

  bool has_just_replaced(std::string_view key) const {
    return next > 0 && cells[next - 1].key == key;
  }
};

}  // namespace

// A checkpoint moves a cell from the patch to the base in one commit. Reading the patch first
// therefore never misses it.
Status PatchedCells::scan_with(Scan read, std::string_view from, const Visitor& visit) {
  std::string position(from);
  for (std::size_t count = first_range_cells;; count = std::min(4 * count, range_cells_max)) {
    PatchRange range;
    if (!is_folded_) {
      Status scanned =
          (*patch_.*read)(position, [&](std::string_view key, std::string_view stored) {
            return range.add(key, stored, count);
          });
      if (is_folded_) {
        range = {};
      } else if (!scanned) {
        return scanned;
      }
    }
    bool goes_on = true;
    REJOIN_TRY((*base_.*read)(position, [&](std::string_view key, std::string_view bytes) {
      if (range.end && key >= *range.end) return false;
      goes_on = range.visit_until(key, visit) &&
                (range.has_just_replaced(key) || key == patch::mark_key || visit(key, bytes));
      return goes_on;
    }));
    if (!goes_on || !range.visit_until(std::nullopt, visit) || !range.end) return {};
    position = *std::move(range.end);
  }
}

Result<std::shared_ptr<CellSource>> committed_cells(CellStore& store, const std::string& space) {
  std::shared_ptr<CellSource> cells = store.cells_of(space);
  bool is_marked = false;
  REJOIN_TRY(cells->scan(patch::mark_key, [&](std::string_view key, std::string_view /*bytes*/) {
    is_marked = key == patch::mark_key;
    return false;
  }));
  if (is_marked) cells = std::make_shared<PatchedCells>(store, space);
  return cells;
}

}  // namespace rejoin::node
