#pragma once

#include <stdexcept>

namespace rejoin::node::threads {

// A value is damaged, missing, too large, or in a format that is not decoded.
struct Unreadable : std::runtime_error {
  using std::runtime_error::runtime_error;
};

}  // namespace rejoin::node::threads
