// The stored form of a sequence that has segments (docs/internals/formats.md#segments). Its own
// cell is the head. A head, a directory and a segment of elements share one encoding.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cells/cell_codec.h"
#include "host/paging.h"

namespace rejoin {

// The keys of segments lie between that of their sequence and those of the cells below it.
std::string segment_key(std::string_view sequence_key, std::uint64_t number);

std::string encode_stored_sequence(const DecodedCell& cell, Type type);
// For a stored cell of any type. Replica numbers must be below `replicas`.
bool parse_stored_cell(std::string_view bytes, Type type, Type parent, std::uint64_t replicas,
                       DecodedCell& out);

}  // namespace rejoin
