// A store for the spaces of a machine in a World.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "../crdt/paged_site.h"
#include "store/storage.h"

namespace rejoin::node::worlds {

// The cells of the batches that a machine has written.
class WrittenCells : public CellStore {
 public:
  std::shared_ptr<CellSource> cells_of(const std::string& space) override { return source(space); }
  SpareDisk spare_disk() const override { return spare; }

  void write(const PersistBatch& batch) {
    for (const std::string& space : batch.dropped) source(space)->cells.clear();
    for (const MoveRecord& move : batch.moved) source(move.to) = std::move(source(move.from));
    for (const auto& record : batch.checkpoints) source(record.space)->write(record.dirty_cells);
    for (const auto& record : batch.cells) source(record.space)->write(record.cells);
  }
  void fail_next_read(const std::string& space) { source(space)->fails_once = true; }

  SpareDisk spare;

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

}  // namespace rejoin::node::worlds
