// Memory that was needed for a moment.
#pragma once

#include <malloc.h>

#include <cstddef>
#include <utility>

namespace rejoin {

// Gives the system what malloc would keep for the next time: after what takes much, and seldom.
inline void give_back_spare_memory() { ::malloc_trim(0); }
// That leaves out the end of each thread's own heap. This is for a thread that has needed up to so
// many bytes.
void give_back_memory_of_thread(std::size_t bytes);

// When to give back what is freed bit by bit: once that has ended. While it goes on, the memory
// is likely to be needed again.
class SpareMemory {
 public:
  void add(std::size_t freed) { lately_ += freed; }
  // To be asked once a second.
  bool take_due() {
    constexpr std::size_t little = 256u << 10;
    constexpr std::size_t worth_returning = 1u << 20;
    constexpr int seconds_max = 30;
    bytes_ += lately_;
    const bool goes_on = std::exchange(lately_, 0) > little;
    if (bytes_ < worth_returning || (goes_on && ++seconds_ < seconds_max)) return false;
    *this = {};
    return true;
  }

 private:
  std::size_t lately_ = 0;
  std::size_t bytes_ = 0;
  int seconds_ = 0;
};

}  // namespace rejoin
