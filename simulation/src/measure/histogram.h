// Many times in little memory, each known to within 1/128 of it.
#pragma once

#include <boost/container/flat_map.hpp>
#include <cstdint>

#include "rejoin/simulation/deployment.h"

namespace rejoin::simulation {

class Histogram {
 public:
  void add(Duration time, std::uint64_t times = 1);  // Duration::max(): never
  void add(const Histogram& other);

  std::uint64_t count() const { return count_; }
  Duration longest() const { return longest_; }
  // The time within which this share of them lie, rounded up; 0 where there are none.
  Duration percentile(Share share) const;
  double share_within(Duration time) const;

 private:
  boost::container::flat_map<Duration, std::uint64_t> buckets_;  // by their upper ends
  std::uint64_t count_ = 0;
  Duration longest_{0};
};

}  // namespace rejoin::simulation
