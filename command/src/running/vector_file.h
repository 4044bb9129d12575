// Reads the file of `rejoin search --vector`.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "rejoin/crdt/result.h"

namespace rejoin::command {

// Returns the "vector" of a search request. The file contains JSON or a NumPy array of floats,
// which is either the vector or a matrix with that one row.
Result<nlohmann::json> read_vector_file(const std::string& path);

}  // namespace rejoin::command
