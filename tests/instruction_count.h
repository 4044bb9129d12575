// Instruction counts from Callgrind, for machines that do not expose performance counters.
#pragma once

#include <gtest/gtest.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <string>
#include <vector>

#include "node/temp_directory.h"

namespace rejoin {

// Callgrind finds this function by its name.
extern "C" [[gnu::noinline]] inline void rejoin_run_counted(const std::function<void()>& work) {
  work();
  asm volatile("" ::: "memory");  // prevents a tail call
}

// True in the process that count_instructions() starts.
// NOLINTNEXTLINE(concurrency-mt-unsafe): the growth tests do not change the environment
inline bool is_counting_instructions() { return std::getenv("REJOIN_COUNTING") != nullptr; }

// Runs the current test again under Callgrind, which is about 40 times slower. Returns one count
// for each call of rejoin_run_counted(), or none if Valgrind is missing or the test fails there.
inline std::vector<std::uint64_t> count_instructions() {
  const TempDirectory directory;
  const std::string profile = directory.file("profile");
  const testing::TestInfo& test = *testing::UnitTest::GetInstance()->current_test_info();
  std::vector<std::string> words = {
      "env",
      "REJOIN_COUNTING=1",
      "valgrind",
      "--quiet",
      "--tool=callgrind",
      "--callgrind-out-file=" + profile,
      "--toggle-collect=rejoin_run_counted",
      "--dump-after=rejoin_run_counted",
      std::filesystem::read_symlink("/proc/self/exe").string(),
      "--gtest_brief=1",
      std::string("--gtest_filter=") + test.test_suite_name() + "." + test.name()};
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);

  pid_t child = 0;
  int status = 0;
  if (posix_spawnp(&child, "env", nullptr, nullptr, arguments.data(), environ) != 0) return {};
  if (waitpid(child, &status, 0) != child || status != 0) return {};

  const std::string label = "totals: ";
  std::vector<std::uint64_t> counts;
  for (int part = 1;; ++part) {
    std::ifstream dump(profile + "." + std::to_string(part));
    if (!dump) return counts;
    for (std::string line; std::getline(dump, line);) {
      if (line.starts_with(label)) counts.push_back(std::stoull(line.substr(label.size())));
    }
  }
}

}  // namespace rejoin
