// A store for the paged spaces of a machine in a World.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "../crdt/paged_site.h"
#include "core_world.h"

namespace rejoin::node::worlds {

// The cells of the batches that a machine has written.
class WrittenCells : public CellStore {
 public:
  std::shared_ptr<CellSource> cells_of(const std::string& space) override { return source(space); }

  void write(const PersistBatch& batch) {
    for (const std::string& space : batch.dropped) source(space)->cells.clear();
    for (const MoveRecord& move : batch.moved) source(move.to) = std::move(source(move.from));
    for (const auto& record : batch.checkpoints) source(record.space)->write(record.dirty_cells);
    for (const auto& record : batch.cells) source(record.space)->write(record.cells);
  }
  void fail_next_read(const std::string& space) { source(space)->fails_once = true; }

 private:
  struct Source : MapSource {
    bool fails_once = false;

    Status scan(std::string_view from, const Visitor& visit) override {
      if (std::exchange(fails_once, false)) return make_error(ErrorCode::io, "a read has failed");
      return MapSource::scan(from, visit);
    }
  };

  std::shared_ptr<Source>& source(const std::string& space) {
    std::shared_ptr<Source>& found = sources_[space];
    if (!found) found = std::make_shared<Source>();
    return found;
  }

  std::map<std::string, std::shared_ptr<Source>> sources_;
};

// Opens the space "s" on a machine that has opened no space yet.
inline std::shared_ptr<WrittenCells> open_paged_space(World& w, const std::string& name) {
  auto cells = std::make_shared<WrittenCells>();
  w.machine(name).on_write = [cells](const PersistBatch& batch) { cells->write(batch); };
  w.core(name).use_paging({cells, std::make_shared<CellCache>()});
  EXPECT_TRUE(w.core(name).open_space("s", {true}, w.now_of(name)).ok());
  w.drain(name);
  return cells;
}

}  // namespace rejoin::node::worlds
