// The unsent elements of a sequence that the upstream replica of a rebase compacts
// (docs/internals/sequence.md#late-insertions).
#pragma once

#include <cstddef>
#include <vector>

#include "formats/cell_codec.h"
#include "nodes/node.h"

namespace rejoin {

// Whether `upstream` has at least `removed_min` removed elements, or has already compacted more
// than this sequence has. `known` is the clock of the upstream replica. The whole sequence must be
// in memory, here and below.
bool may_lack_origins(const DecodedSequence& upstream, std::size_t removed_min, const Node& node,
                      const std::vector<Sequence>& known);

// The elements that `known` lacks, with the same ids and with new origins in `upstream`. Each
// follows its nearest predecessor that is live there. The entries of a log follow all others.
DecodedSequence late_elements(const DecodedSequence& upstream, const Node& node,
                              const std::vector<Sequence>& known);

}  // namespace rejoin
