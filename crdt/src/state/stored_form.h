// A document as the disk keeps it: a header, and a record for each cell. docs/internals/formats.md
// has both.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "formats/cell_codec.h"
#include "rejoin/crdt/document.h"
#include "state/state.h"
#include "state/write_index.h"

namespace rejoin {

std::string header_of(const State& state);
// The cells that changed since the last time.
void take_dirty(State& state, const std::function<void(Document::StoredCell)>& sink);
void make_all_dirty(State& state);  // no cell may be evicted

// Into a document that is new: the header first, then all cells in any order, then the end.
Status load_header(State& state, std::string_view bytes);
Status load_cell(State& state, std::string_view key, std::string_view bytes);
// For paging: `open_cells` runs before the header's removals, which refer to cells, are loaded.
Status load_header(State& state, std::string_view bytes, const std::function<void()>& open_cells);
Status load_writers(State& state, std::string_view header);
// load_cell() without packing idle nodes. The caller gets the items for the write index.
Status place_cell(State& state, std::string_view key, std::string_view bytes,
                  WriteIndex::NewItems& items);
Status check_orphans(State& state);  // among the cells that were loaded since the last call
Status finish_load(State& state);
// The end where only the cells of one place were loaded, and may lie below what is not here.
void finish_loading_place(State& state);

}  // namespace rejoin
