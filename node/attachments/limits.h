// Bounds on the memory that the attachments of one awake space take. Work beyond them is found
// again in the catalog and the files, so smaller limits cost only time.
#pragma once

#include <cstddef>

namespace rejoin::node::attachments {

struct Limits {
  std::size_t working_set = 4096;  // attachments in each set or queue; at least 1
  std::size_t marks = 128U << 10;  // in one slice of a garbage collection; at least 2
};

}  // namespace rejoin::node::attachments
