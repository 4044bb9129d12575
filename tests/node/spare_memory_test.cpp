// Memory that was needed for a moment goes back to the system.
#include "platform/spare_memory.h"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

namespace rejoin::node {
namespace spare_memory_test {

constexpr std::size_t megabyte = 1u << 20;

TEST(SpareMemory, is_given_back_once_when_no_more_is_freed) {
  SpareMemory spare;
  EXPECT_FALSE(spare.take_due());
  spare.add(10 * megabyte);
  EXPECT_FALSE(spare.take_due());
  EXPECT_TRUE(spare.take_due());
  EXPECT_FALSE(spare.take_due());
}

TEST(SpareMemory, is_given_back_twice_a_minute_while_more_is_freed) {
  SpareMemory spare;
  int times = 0;
  for (int second = 0; second < 60; ++second) {
    spare.add(10 * megabyte);
    times += spare.take_due() ? 1 : 0;
  }
  EXPECT_EQ(times, 2);
}

TEST(SpareMemory, of_a_thread_goes_and_what_is_in_use_stays) {
  std::thread([] {
    const std::string kept(100'000, 'k');
    const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
    constexpr std::size_t bytes = 16 * megabyte;
    std::uintptr_t place = 0;
    for (int i = 0; i < 2; ++i) {  // malloc keeps what was needed twice
      const std::string needed(bytes, 'n');
      ASSERT_EQ(needed.find('k'), std::string::npos);
      place = reinterpret_cast<std::uintptr_t>(needed.data()) / page * page;
    }
    give_back_spare_memory();
    give_back_memory_of_thread(4 * bytes);
    EXPECT_EQ(kept.find_first_not_of('k'), std::string::npos);
    if (::mallinfo2().uordblks < kept.size()) return;  // a sanitizer has a malloc of its own
    std::vector<unsigned char> pages(bytes / page);
    (void)::mincore(reinterpret_cast<void*>(place), bytes, pages.data());  // fails where unmapped
    EXPECT_LT(std::ranges::count(pages, 1), std::ssize(pages) / 8);
  }).join();
}

}  // namespace spare_memory_test
}  // namespace rejoin::node
