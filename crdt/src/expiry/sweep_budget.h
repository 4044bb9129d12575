// Limits the work and the memory of one step of a sweep for expired entries.
#pragma once

#include <algorithm>
#include <cstddef>

#include "store/store.h"

namespace rejoin {

class SweepBudget {
 public:
  explicit SweepBudget(const Store& store) : cache_(store.pager ? &store.pager->cache() : nullptr) {
    if (cache_ == nullptr) return;
    records_ = std::clamp(cache_->bytes_max / cache_bytes_per_record, records_min, records_max);
    loaded_max_ = cache_->loaded_bytes + std::min(cache_->bytes_max, cache_->load_bytes_max) / 4;
  }

  // Whether one more record may be examined.
  bool take() {
    const bool has_loaded_much = cache_ != nullptr && cache_->loaded_bytes > loaded_max_;
    if (taken_ >= records_ || (taken_ >= records_min && has_loaded_much)) return false;
    ++taken_;
    return true;
  }

 private:
  static constexpr std::size_t records_min = 4;
  static constexpr std::size_t records_max = 1000;
  static constexpr std::size_t cache_bytes_per_record = 4096;

  const CellCache* cache_;
  std::size_t records_ = records_max;
  std::size_t loaded_max_ = 0;
  std::size_t taken_ = 0;
};

}  // namespace rejoin
