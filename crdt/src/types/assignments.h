// How concurrent assignments to one list merge (docs/internals/kernel.md, "Assigned arrays").
//
// An assignment writes a record into the list's cell, where concurrent records coexist as the
// values of a register do. A record says which elements were assigned rather than pushed, and which
// of them replaced the array. Where records differ, some elements are overruled: readers skip them,
// and the next write to the list removes them.
#pragma once

#include <cstdint>

#include "rejoin/crdt/result.h"
#include "store/store.h"

namespace rejoin {

// Null if no element is overruled. No edits of the list may be waiting.
Overruled find_overruled(Store& store, NodeIndex list);
inline bool may_have_overruled(const Node& node) {
  return node.type == Type::list && std::get<Entries>(node.cell).size() > 1;
}

// Removes the overruled elements, so that positions and indexes agree.
Status remove_overruled(Store& store, NodeIndex list);

// Writes the record of an assignment whose elements have this replica's dots from `first` on.
enum class AssignmentKind : std::uint8_t { edit, replacement };
void record_assignment(Store& store, NodeIndex list, Sequence first, AssignmentKind kind);
// Whether the record in an entry was written by a replacement, and not by a later edit.
bool is_array_replacement(const Value& record);
// Replaces the list's entries by one that says the same.
void renew_assignments(Store& store, NodeIndex list);

}  // namespace rejoin
