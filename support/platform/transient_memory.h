// Work in this process that takes much memory for a moment.
#pragma once

#include <atomic>

namespace rejoin {

// Exists from before the work allocates its memory until it has given that back. The count is
// global, as is the resident memory that it explains.
class TransientMemory {
 public:
  TransientMemory() { ++users; }
  ~TransientMemory() { --users; }
  TransientMemory(const TransientMemory&) = delete;
  TransientMemory& operator=(const TransientMemory&) = delete;

  static bool is_in_use() { return users > 0; }

 private:
  static inline std::atomic<int> users = 0;
};

}  // namespace rejoin
