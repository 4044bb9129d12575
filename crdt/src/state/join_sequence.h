#pragma once

#include <vector>

#include "formats/cell_codec.h"
#include "state/state.h"

namespace rejoin {

// Takes in what is new here of a sequence, beyond `ours`, a clock by replica index: elements, each
// after those that it names; then removals. Says in `items` who wrote there.
void join_sequence(State& state, NodeIndex index, DecodedSequence& decoded,
                   const std::vector<Sequence>& ours, WriteIndex::NewItems& items);
// Loads the segments that this needs. Throws LoadError.
void load_for_join(State& state, NodeIndex index, const DecodedSequence& decoded,
                   const std::vector<Sequence>& ours);

}  // namespace rejoin
