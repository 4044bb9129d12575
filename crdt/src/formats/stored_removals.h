// Subtree removals that are stored with the cell of their subtree's root, instead of in the header
// (docs/internals/formats.md#subtree-removals). They precede the rest of the cell.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "cells/cell.h"
#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/codec.h"

namespace rejoin {

struct StoredRemoval {
  LocalDot dot;
  Clock clock;
  bool keep_self = false;

  void encode(Writer& out) const;
  // Fails `in` if it cannot be parsed. Its replica number must be below `replicas`.
  static StoredRemoval decode(Reader& in, std::uint64_t replicas);
};

// Writes nothing if there are none.
void encode_removals(const std::vector<StoredRemoval>& removals, Writer& out);
// Of a stored cell. False if they cannot be parsed.
bool decode_removals(std::string_view cell, std::uint64_t replicas,
                     std::vector<StoredRemoval>& removals);
std::string_view without_removals(std::string_view cell);

}  // namespace rejoin
