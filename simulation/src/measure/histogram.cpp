#include "measure/histogram.h"

#include <algorithm>
#include <bit>

namespace rejoin::simulation {

void Histogram::add(Duration time, std::uint64_t times) {
  constexpr int exact_bits = 8;
  if (times == 0) return;
  const auto micros = static_cast<std::uint64_t>(time.count());
  const std::uint64_t rest = (std::uint64_t{1} << std::bit_width(micros >> exact_bits)) - 1;
  buckets_[Duration(micros | rest)] += times;
  count_ += times;
  longest_ = std::max(longest_, time);
}

void Histogram::add(const Histogram& other) {
  for (const auto& [end, times] : other.buckets_) buckets_[end] += times;
  count_ += other.count_;
  longest_ = std::max(longest_, other.longest_);
}

Duration Histogram::percentile(Share share) const {
  std::uint64_t within = 0;
  for (const auto& [end, times] : buckets_) {
    within += times;
    if (within * Share::whole >= count_ * share.ppm) return std::min(end, longest_);
  }
  return longest_;
}

double Histogram::share_within(Duration time) const {
  std::uint64_t within = 0;
  for (const auto& [end, times] : buckets_) {
    if (std::min(end, longest_) <= time) within += times;
  }
  return count_ == 0 ? 0 : static_cast<double>(within) / static_cast<double>(count_);
}

}  // namespace rejoin::simulation
