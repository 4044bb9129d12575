#include "rejoin/crdt/assert.h"

#include <cstdio>
#include <cstdlib>

namespace rejoin {

void assertion_failed(const char* expression, const char* file, int line) {
  std::fprintf(stderr, "rejoin: internal error: assertion `%s` failed at %s:%d\n", expression, file,
               line);
  std::fflush(stderr);
  std::abort();
}

void abort_for_misuse(std::string_view mistake) {
  std::fprintf(stderr, "rejoin: %.*s\n", static_cast<int>(mistake.size()), mistake.data());
  std::fflush(stderr);
  std::abort();
}

}  // namespace rejoin
