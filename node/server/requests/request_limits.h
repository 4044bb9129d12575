// Limits that are checked on the text of a request, before it is parsed.
#pragma once

#include <cstddef>
#include <string_view>

#include "rejoin/crdt/result.h"

namespace rejoin::node {

inline constexpr std::size_t request_bytes_max = 16u << 20;
inline constexpr std::size_t paths_a_read_max = 500'000;

// The `limit_exceeded` error for a request of more than request_bytes_max.
Error request_too_large();

// Returns `limit_exceeded` if a request needs more writes or bytes than a transaction may have, has
// a name, author or note that is too long or a path that is too deep, or reads too many paths.
// Takes one pass and constant memory; parsing and applying the request can take 100 times its size.
//
// Small or malformed requests pass: the parser and the transaction check them.
Status check_request_limits(std::string_view request);

// The same for the JSON text of a value that is to be written.
Status check_value_limits(std::string_view value);

}  // namespace rejoin::node
