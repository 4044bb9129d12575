// Lets the typed views leave elements of a list out of its JSON. They stay in the document.
#pragma once

#include <cstddef>
#include <vector>

#include "types/view_access.h"

namespace rejoin {

// `values` has the live elements of `list`, from index `first` on. The agent library defines this
// function, so that every program sees the same JSON for the same state.
void hide_elements(const Store& store, NodeIndex list, std::vector<Value>& values,
                   std::size_t first);
// Whether its elements are records that others refer to. An assignment edits such a list, and never
// replaces it.
bool holds_records(const Store& store, NodeIndex list);

}  // namespace rejoin
