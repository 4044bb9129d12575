// Assertions that stay on in release builds: a kernel that goes on with a broken invariant would
// spread the damage to every peer.
#pragma once

#include <string_view>

namespace rejoin {
[[noreturn]] void assertion_failed(const char* expression, const char* file, int line);
// Prints "rejoin: " and the caller's mistake to stderr, and aborts.
[[noreturn]] void abort_for_misuse(std::string_view mistake);
}  // namespace rejoin

#define REJOIN_ASSERT(expression)      \
  ((expression) ? static_cast<void>(0) \
                : ::rejoin::assertion_failed(#expression, __FILE__, __LINE__))

// Checks a precondition that the application must meet.
#define REJOIN_REQUIRE(expression, mistake) \
  ((expression) ? static_cast<void>(0) : ::rejoin::abort_for_misuse(mistake))
