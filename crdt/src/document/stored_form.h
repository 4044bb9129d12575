// A document as the disk keeps it: a header, and a record for each cell. docs/internals/formats.md
// has both.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "cells/cell_codec.h"
#include "rejoin/crdt/document.h"
#include "store/store.h"
#include "store/write_index.h"

namespace rejoin {

std::string header_of(const Store& store);
// The cells that changed since the last time.
void take_dirty(Store& store, const std::function<void(Document::StoredCell)>& sink);
void make_all_dirty(Store& store);

// A header apart from any document. Replica numbers are those of `writers`.
struct StoredHeader {
  struct Removal : StoredRemoval {
    std::string key;
    std::vector<Step> steps;
  };

  Writers writers{ReplicaId()};
  std::vector<Removal> removals;

  static Result<StoredHeader> decode(std::string_view bytes);
};
// Fills `steps` and `cell`. Replica numbers are those of `writers`, whose clock must cover the
// cell.
Status decode_stored_cell(std::string_view key, std::string_view bytes, const Writers& writers,
                          std::vector<Step>& steps, DecodedCell& cell);

// Into a document that is new: the header first, then all cells in any order, then the end.
Status load_header(Store& store, std::string_view bytes);
Status load_cell(Store& store, std::string_view key, std::string_view bytes);
// For paging: `open_cells` runs before the header's removals, which refer to cells, are loaded.
Status load_header(Store& store, std::string_view bytes, const std::function<void()>& open_cells);
Status load_writers(Store& store, std::string_view header);
// load_cell() without packing idle nodes. The caller gets the items for the write index.
Status place_cell(Store& store, std::string_view key, std::string_view bytes,
                  WriteIndex::NewItems& items);
Status check_orphans(Store& store);  // among the cells that were loaded since the last call
Status finish_load(Store& store);
// The end where only the cells of one place were loaded, and may lie below what is not here.
void finish_loading_place(Store& store);

}  // namespace rejoin
