#include "catalog/catalog_cells.h"

#include "rejoin/crdt/assert.h"

namespace rejoin::node {

Result<std::optional<std::string>> CatalogCells::get(const std::string& key) const {
  std::optional<std::string> found;
  for (const Changes* changes : {&next_, &in_flight_}) {
    const auto changed = changes->find(key);
    if (changed == changes->end()) continue;
    if (!changed->second.empty()) found = changed->second;
    return found;
  }
  if (!source_) return found;
  REJOIN_TRY(source_->scan(key, [&](std::string_view stored_key, std::string_view bytes) {
    if (stored_key == key) found = bytes;
    return false;
  }));
  return found;
}

Status CatalogCells::scan(std::string_view prefix, std::string_view from,
                          const CellSource::Visitor& visit) const {
  auto next = next_.lower_bound(from);
  auto flying = in_flight_.lower_bound(from);
  bool continues = true;
  const auto show = [&](std::string_view key, std::string_view bytes) {
    continues = key.starts_with(prefix) && (bytes.empty() || visit(key, bytes));
  };
  // Shows the changes up to `limit`, and returns whether one of them replaces that key.
  const auto show_changes = [&](const std::optional<std::string_view>& limit) {
    while (continues && (next != next_.end() || flying != in_flight_.end())) {
      const bool is_next =
          flying == in_flight_.end() || (next != next_.end() && next->first <= flying->first);
      const auto& [key, bytes] = is_next ? *next : *flying;
      if (limit && key > *limit) break;
      if (flying != in_flight_.end() && flying->first == key) ++flying;
      if (is_next) ++next;
      show(key, bytes);
      if (key == limit) return true;
    }
    return false;
  };
  if (source_) {
    REJOIN_TRY(source_->scan(from, [&](std::string_view key, std::string_view bytes) {
      if (!show_changes(key) && continues) show(key, bytes);
      return continues;
    }));
  }
  show_changes(std::nullopt);
  return {};
}

void CatalogCells::put(std::string key, std::string bytes) {
  next_.insert_or_assign(std::move(key), std::move(bytes));
}

StoredCells CatalogCells::begin_batch() {
  REJOIN_ASSERT(in_flight_.empty());
  in_flight_.swap(next_);
  StoredCells cells;
  cells.reserve(in_flight_.size());
  for (const auto& [key, bytes] : in_flight_) cells.push_back({key, bytes});
  return cells;
}

}  // namespace rejoin::node
