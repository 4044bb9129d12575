// Frees memory that is not in use: events that all peers have, and cells that are not read.
#pragma once

#include <cstddef>

#include "catalog/driver.h"

namespace rejoin::node {

class IdleMemory : Part {
 public:
  IdleMemory(Context& context, Catalog& catalog, Driver& driver)
      : Part(context), catalog_(catalog), driver_(driver) {}

  // Works for a few milliseconds. Returns the bytes freed; 0 if nothing more is due in this second.
  std::size_t free_some();

 private:
  Catalog& catalog_;
  Driver& driver_;
  Micros plan_at_{0};
};

}  // namespace rejoin::node
