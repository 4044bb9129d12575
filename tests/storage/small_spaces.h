// Writes spaces as a core that pages would, and a catalog beside them.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"
#include "store/storage.h"

namespace rejoin::node::small_spaces {

inline std::string name_of(std::uint64_t number) { return "user-" + std::to_string(number); }

inline EventPtr set_value(Document& document, std::uint64_t value) {
  Transaction transaction = document.begin({HybridTime::from_millis(value + 1), "", ""});
  transaction.root().reg("value").set(static_cast<std::int64_t>(value)).value();
  return transaction.commit();
}

inline void add_checkpoint(PersistBatch& batch, const std::string& name, Document& document) {
  CheckpointRecord record{name, document.header(), {}, {}, document.hash()};
  document.take_dirty(
      [&](Document::StoredCell cell) { record.dirty_cells.push_back(std::move(cell)); });
  for (auto& cell : take_index_changes(document, record.header, record.dirty_cells)) {
    record.dirty_cells.push_back(std::move(cell));
  }
  batch.checkpoints.push_back(std::move(record));
}

// Adds a space with one value in a checkpoint, and returns its hash.
inline StateHash add_space(PersistBatch& batch, CellStore& store, const std::string& name,
                           std::uint64_t value) {
  Document document(ReplicaId::from_words(1, value + 1));
  start_paging(document, {store.cells_of(name), std::make_shared<CellCache>()});
  set_value(document, value);
  batch.spaces.push_back({name, document.self()});
  add_checkpoint(batch, name, document);
  return document.hash();
}

inline void add_catalog(PersistBatch& batch) {
  batch.spaces.push_back({catalog_space, ReplicaId::from_words(9, 9)});
  batch.cells.push_back({catalog_space, {{"row", "not a cell"}}});
}

}  // namespace rejoin::node::small_spaces
