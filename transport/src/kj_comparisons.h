// Cap'n Proto 0.9 expects C++20 to derive these two operators from their mirror images. Clang 16
// and later no longer do, because StringPtr declares an operator!= (P2468). The build includes this
// file before any other.
#pragma once

#include <kj/string.h>

namespace kj {

inline bool operator==(const char* a, const StringPtr& b) { return StringPtr(a).operator==(b); }
inline bool operator!=(const char* a, const StringPtr& b) { return !StringPtr(a).operator==(b); }

}  // namespace kj
