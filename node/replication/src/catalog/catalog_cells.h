// The cells of `catalog_space`, including the changes that are not durable yet.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "host/paging.h"

namespace rejoin::node {

// The const functions are safe on several threads at once.
class CatalogCells {
 public:
  // Without a source, nothing is stored.
  void set_source(std::shared_ptr<CellSource> source) { source_ = std::move(source); }

  Result<std::optional<std::string>> get(const std::string& key) const;
  // Visits the cells from `from` on whose keys start with `prefix`, until `visit` returns false.
  // `visit` must not use the store.
  Status scan(std::string_view prefix, std::string_view from,
              const CellSource::Visitor& visit) const;

  void put(std::string key, std::string bytes);
  void erase(std::string key) { put(std::move(key), {}); }

  bool has_changes() const { return !next_.empty(); }
  StoredCells begin_batch();
  void end_batch() { in_flight_.clear(); }

 private:
  using Changes = std::map<std::string, std::string, std::less<>>;  // no bytes: erased

  std::shared_ptr<CellSource> source_;
  Changes next_;
  Changes in_flight_;
};

}  // namespace rejoin::node
