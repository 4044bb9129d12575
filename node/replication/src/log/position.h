// A position in the log that all spaces share.
#pragma once

#include <cstdint>

namespace rejoin::node {

// The number of a batch; 0 precedes all. Batches are atomic and become durable in order.
using Position = std::uint64_t;

}  // namespace rejoin::node
