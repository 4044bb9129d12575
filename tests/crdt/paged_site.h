// A replica whose cells are in a map that stands for its disk.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "host/paging.h"
#include "site.h"

namespace rejoin {

struct MapSource : CellSource {
  std::map<std::string, std::string, std::less<>> cells;
  std::optional<std::size_t> scans_left;  // until all fail

  Status scan(std::string_view from, const Visitor& visit) override {
    if (scans_left && *scans_left == 0) return make_error(ErrorCode::io, "the disk is unreadable");
    if (scans_left) --*scans_left;
    for (auto cell = cells.lower_bound(from);
         cell != cells.end() && visit(cell->first, cell->second);) {
      ++cell;
    }
    return {};
  }

  void write(const StoredCells& changes) {
    for (const auto& [key, bytes] : changes) {
      if (bytes.empty()) {
        cells.erase(key);
      } else {
        cells[key] = bytes;
      }
    }
  }
};

class PagedSite {
 public:
  explicit PagedSite(ReplicaId id, std::size_t unit_bytes_max = 4000) : document(id) {
    cache->unit_bytes_max = unit_bytes_max;
    start_paging(document, paging());
  }

  Paging paging() const { return {disk, cache}; }

  template <class Write>
  EventPtr commit(Write write) {
    Transaction transaction = document.begin({HybridTime{++time}, "", ""});
    write(transaction.root());
    return transaction.commit();
  }

  void begin_checkpoint() {
    header = document.header();
    document.take_dirty([&](Document::StoredCell cell) { in_flight.push_back(std::move(cell)); });
    for (auto& cell : take_index_changes(document, header, in_flight)) {
      in_flight.push_back(std::move(cell));
    }
  }
  void end_checkpoint() {
    disk->write(std::exchange(in_flight, {}));
    confirm_checkpoint(document);
  }
  void checkpoint() {
    begin_checkpoint();
    end_checkpoint();
  }
  void evict_all() { evict(document, SIZE_MAX); }
  void cool() {
    checkpoint();
    evict_all();
  }
  void restart() {
    checkpoint();
    document = Document(document.self());
    const Status opened = open_paged(document, header, paging());
    ASSERT_TRUE(opened) << opened.error().to_string();
  }

  std::shared_ptr<MapSource> disk = std::make_shared<MapSource>();
  std::shared_ptr<CellCache> cache = std::make_shared<CellCache>();
  Document document;
  std::string header;  // of the last checkpoint
  StoredCells in_flight;
  std::uint64_t time = 0;
};

}  // namespace rejoin
