// The growth check rejects quadratic work, and accepts linear work on a machine that delays it.
#include <dlfcn.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>

#include "../growth.h"

namespace rejoin {
namespace growth_check_test {

double seconds_of_steps(std::size_t steps) {
  return seconds_of([=] {
    volatile std::size_t last = 0;
    for (std::size_t i = 0; i < steps; ++i) last = last + i;
  });
}

class GrowthCheck : public testing::Test {
  void SetUp() override {
    if (dlsym(RTLD_DEFAULT, "__sanitizer_set_report_path") != nullptr) {
      GTEST_SKIP() << "Valgrind cannot run a program that has a sanitizer";
    }
  }
};

TEST_F(GrowthCheck, accepts_linear_work_whose_larger_case_is_delayed) {
  const auto seconds = [](std::size_t n) { return seconds_of_steps(100 * n) + (n > 100 ? 1 : 0); };
  EXPECT_TRUE(grows_within_bound({"linear", seconds, in_proportion}, 100));
}

TEST_F(GrowthCheck, rejects_quadratic_work) {
  const auto seconds = [](std::size_t n) { return seconds_of_steps(n * n); };
  const testing::AssertionResult result =
      grows_within_bound({"quadratic", seconds, in_proportion}, 300);
  if (is_counting_instructions()) return;
  EXPECT_FALSE(result);
  EXPECT_THAT(result.message(), testing::ContainsRegex(R"(executes 99\.[0-9]+ times)"));
}

}  // namespace growth_check_test
}  // namespace rejoin
