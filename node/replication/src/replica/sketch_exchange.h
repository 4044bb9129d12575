// The state of each side of one reconciliation (reconciliation.h). The cell hashes are a snapshot
// from its start, seeded with its id.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "common/micros.h"
#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/sketch.h"

namespace rejoin::node {

inline std::vector<std::uint64_t> hashes_of(const std::vector<Document::CellHash>& cells) {
  std::vector<std::uint64_t> hashes;
  hashes.reserve(cells.size());
  for (const Document::CellHash& cell : cells) hashes.push_back(cell.hash);
  return hashes;
}

// Returns the places of the cells that have these hashes.
inline std::vector<std::uint64_t> places_of(const std::vector<Document::CellHash>& cells,
                                            std::vector<std::uint64_t> hashes) {
  std::ranges::sort(hashes);
  std::vector<std::uint64_t> places;
  for (const Document::CellHash& cell : cells) {
    if (std::ranges::binary_search(hashes, cell.hash)) places.push_back(cell.place);
  }
  return places;
}

// The side that has more writes. It sends symbols until the peer has decoded the difference.
struct OutgoingReconciliation {
  static constexpr std::size_t cell_bytes = 16 + 24;  // memory per cell: its hash, and the encoder

  OutgoingReconciliation(std::uint64_t id_in, const Document& document, Micros now)
      : id(id_in),
        clock(document.clock()),
        retired(document.retired_hash()),
        cells(document.cell_hashes(id)),
        sketch(hashes_of(cells)),
        progress_at(now) {}

  const std::uint64_t id;
  const Clock clock;
  const StateHash retired;
  const std::vector<Document::CellHash> cells;
  SketchEncoder sketch;
  // The symbols in flight are [from, to).
  std::size_t from = 0;
  std::size_t to = 0;
  Micros progress_at;
  Micros sent_at{0};
  int timeouts = 0;  // consecutive timeouts
};

// The side that lacks writes.
struct IncomingReconciliation {
  IncomingReconciliation(std::uint64_t id_in, const Document& document, Clock theirs_in,
                         const StateHash& retired_in, Micros now)
      : id(id_in),
        ours(document.clock_with_retired()),
        theirs(std::move(theirs_in)),
        retired(retired_in),
        cells(document.cell_hashes(id)),
        decoder(hashes_of(cells)),
        progress_at(now) {}

  // Returns the part of a local clock that the peer's state may include. If the peer omits retired
  // ids, any unlisted id but `self` may be one of them, and is kept in full.
  Clock within_theirs(const Clock& clock, const ReplicaId& self) const {
    Clock within;
    for (const auto& [replica, sequence] : clock) {
      const Sequence listed = theirs.get(replica);
      const bool may_be_retired = listed == 0 && retired != StateHash{} && replica != self;
      within.set(replica, may_be_retired ? sequence : std::min(sequence, listed));
    }
    return within;
  }

  const std::uint64_t id;
  const Clock ours;  // at the start, including retired ids
  const Clock theirs;
  const StateHash retired;  // hash of the ids that `theirs` omits
  const std::vector<Document::CellHash> cells;
  SketchDecoder decoder;
  Micros progress_at;
};

}  // namespace rejoin::node
