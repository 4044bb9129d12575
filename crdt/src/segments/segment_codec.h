// The stored form of a sequence that has segments (docs/internals/formats.md#segments). Its own
// cell is the head. A head, a directory and a segment of elements share one encoding.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "formats/cell_codec.h"
#include "host/paging.h"

namespace rejoin {

std::string encode_stored_sequence(const DecodedCell& cell, Type type);
// For a stored cell of any type. Replica numbers must be below `replicas`.
bool parse_stored_cell(std::string_view bytes, Type type, Type parent, std::uint64_t replicas,
                       DecodedCell& out);
// Fills `steps` and `cell`. Replica numbers are those of `writers`, whose clock must cover the
// cell.
Status decode_stored_cell(std::string_view key, std::string_view bytes, const Writers& writers,
                          std::vector<Step>& steps, DecodedCell& cell);

}  // namespace rejoin
