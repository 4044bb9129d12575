// Checks how the cost of work grows with its size, as a ratio within one run.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <ctime>
#include <functional>
#include <limits>
#include <ostream>
#include <string>
#include <vector>

#include "instruction_count.h"

namespace rejoin {

inline double thread_seconds() {
  timespec now{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) * 1e-9;
}

inline double seconds_of(const std::function<void()>& work) {
  const double begin = thread_seconds();
  rejoin_run_counted(work);
  return thread_seconds() - begin;
}

struct Growth {
  const char* name;
  // The time that is to be judged, where there are `n` things to do, or there already.
  std::function<double(std::size_t n)> seconds;
  // How many times as long ten times as much may take.
  double most;
  friend std::ostream& operator<<(std::ostream& out, const Growth& growth) {
    return out << growth.name;
  }
};

// For n operations: caches that are too small cost a part, a look at all others for each of them
// would make it a hundred.
inline constexpr double in_proportion = 30;
// For one operation where there are n things: a look at all of them would make it ten.
inline constexpr double all_the_same = 5;

// The least that is measured counts: whatever disturbs makes it more.
inline testing::AssertionResult time_grows_within_bound(const Growth& growth, std::size_t n) {
  constexpr int tries = 20;
  double few = std::numeric_limits<double>::infinity();
  double many = few;
  for (int i = 0; i < tries; ++i) {
    few = std::min(few, growth.seconds(n));
    many = std::min(many, growth.seconds(10 * n));
    if (i > 0 && many <= growth.most * few) return testing::AssertionSuccess();
  }
  return testing::AssertionFailure()
         << growth.name << " takes " << many / few << " times as long for " << 10 * n << " as for "
         << n << " (" << many * 1000 << " ms, " << few * 1000 << " ms); at most " << growth.most
         << " times is in proportion";
}

// For work that seconds_of() measures, once per test. Time can only show that the growth is within
// the bound: if the larger case alone exceeds the caches, linear work can take 40 times as long.
// Instruction counts then decide.
inline testing::AssertionResult grows_within_bound(const Growth& growth, std::size_t n) {
  if (is_counting_instructions()) {
    growth.seconds(n);
    growth.seconds(10 * n);
    return testing::AssertionSuccess();
  }
  testing::AssertionResult timed = time_grows_within_bound(growth, n);
  if (timed) return timed;
  const std::vector<std::uint64_t> counts = count_instructions();
  if (counts.size() != 2) return timed << ". Valgrind could not count the instructions";
  const double ratio = static_cast<double>(counts[1]) / static_cast<double>(counts[0]);
  if (ratio <= growth.most) return testing::AssertionSuccess();
  return timed << ". It executes " << ratio << " times as many instructions";
}

inline std::string name_of(const testing::TestParamInfo<Growth>& info) { return info.param.name; }

}  // namespace rejoin
