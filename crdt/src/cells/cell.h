// What a cell holds in memory.
#pragma once

#include <cstdint>
#include <memory>
#include <variant>
#include <vector>

#include "cells/few.h"
#include "rejoin/crdt/hybrid_time.h"
#include "rejoin/crdt/id.h"
#include "rejoin/crdt/value.h"
#include "sequence/list_sequence.h"
#include "writers/element_id.h"

namespace rejoin {

// One dotted entry. For containers it only says "exists" (null value, or in a list the record of an
// assignment); for a remove-wins element or a disable-wins flag the value is a boolean, false being
// the removal that wins.
struct Entry {
  Sequence sequence;
  ReplicaIndex replica;
  HybridTime time;
  Value value;
  LocalDot dot() const { return {replica, sequence}; }
};

// One replica's part of a counter: `total` of its increments up to `sequence`, of which a reset has
// seen `base`, up to `base_sequence`. Both pairs only grow in their sequence.
struct CounterEntry {
  Sequence sequence;
  ReplicaIndex replica;
  std::int64_t total;
  Sequence base_sequence;
  std::int64_t base;
  bool live() const { return sequence > base_sequence; }
};

// A cell has one entry nearly always.
using Entries = Few<Entry>;
using CounterEntries = Few<CounterEntry>;
using Cell = std::variant<Entries, CounterEntries>;
using Touches = Few<LocalDot>;

// What few cells have.
struct CellExtra {
  // Removals at this cell that some member may not have seen. At most one a replica: its latest.
  Touches touches;
  std::unique_ptr<ListSequence> list;   // of a list
  std::unique_ptr<TextSequence> text;   // of a text
  std::vector<std::uint64_t> removals;  // numbers of the records in Cells of this node
  bool stores_removals = false;         // they are stored with this cell, not in the header
};

}  // namespace rejoin
