#pragma once

#include <vector>

#include "cells/cell_codec.h"
#include "store/store.h"

namespace rejoin {

// Takes in what is new here of a sequence, beyond `ours`, a clock by replica index: elements, each
// after those that it names; then removals. Says in `items` who wrote there.
void join_sequence(Store& store, NodeIndex index, DecodedSequence& decoded,
                   const std::vector<Sequence>& ours, WriteIndex::NewItems& items);
// Loads the segments that this needs. Throws LoadError.
void load_for_join(Store& store, NodeIndex index, const DecodedSequence& decoded,
                   const std::vector<Sequence>& ours);

}  // namespace rejoin
