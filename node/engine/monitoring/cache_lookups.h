// Counts the operations that found their cells in memory, and those that did not.
#pragma once

#include <atomic>
#include <cstdint>

#include "core/core.h"

namespace rejoin::node {

struct CacheLookups {
  enum class Count : std::uint8_t { both, misses_only };

  // One read, transaction or prefetch, while it holds its lock. The cache may be null.
  class Lookup {
   public:
    Lookup(CacheLookups& counts, const CellCache* cache, Count count = Count::both)
        : counts_(counts), cache_(cache), loads_before_(loads()), count_(count) {}
    ~Lookup() {
      if (loads() != loads_before_) {
        counts_.misses.fetch_add(1, std::memory_order_relaxed);
      } else if (cache_ != nullptr && count_ == Count::both) {
        counts_.hits.fetch_add(1, std::memory_order_relaxed);
      }
    }
    Lookup(const Lookup&) = delete;
    Lookup& operator=(const Lookup&) = delete;

   private:
    std::uint64_t loads() const { return cache_ == nullptr ? 0 : cache_->loads; }

    CacheLookups& counts_;
    const CellCache* cache_;
    std::uint64_t loads_before_;
    Count count_;
  };

  std::atomic<std::uint64_t> hits = 0;
  std::atomic<std::uint64_t> misses = 0;
};

}  // namespace rejoin::node
