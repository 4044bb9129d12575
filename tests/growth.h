// How the time of something grows with how much it is about: in processor time of this thread, and
// as a ratio within one run, so that neither the machine nor what else runs on it counts.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <ctime>
#include <functional>
#include <limits>
#include <ostream>
#include <string>

#ifdef __GLIBC__
#include <malloc.h>
#endif

namespace rejoin {

inline double thread_seconds() {
  timespec now{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) * 1e-9;
}

template <class Work>
double seconds_of(Work work) {
  const double begin = thread_seconds();
  work();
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

// Otherwise only the larger case pays for page faults in every try, and their cost varies with load.
inline void keep_freed_memory() {
#ifdef __GLIBC__
  mallopt(M_MMAP_MAX, 0);
  mallopt(M_TRIM_THRESHOLD, -1);
#endif
}

// The least that is measured counts: whatever disturbs makes it more.
inline void expect_growth(const Growth& growth, std::size_t n) {
  constexpr int tries = 20;
  keep_freed_memory();
  double few = std::numeric_limits<double>::infinity();
  double many = few;
  for (int i = 0; i < tries; ++i) {
    few = std::min(few, growth.seconds(n));
    many = std::min(many, growth.seconds(10 * n));
    if (i > 0 && many <= growth.most * few) return;
  }
  ADD_FAILURE() << growth.name << " takes " << many / few << " times as long for " << 10 * n
                << " as for " << n << " (" << many * 1000 << " ms, " << few * 1000
                << " ms); at most " << growth.most << " times is in proportion";
}

inline std::string name_of(const testing::TestParamInfo<Growth>& info) { return info.param.name; }

}  // namespace rejoin
