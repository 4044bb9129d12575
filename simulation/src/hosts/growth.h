// Whether what a node keeps has grown with its cluster's past. Each gives a sentence, or nothing.
#pragma once

#include <cstdint>
#include <string>

#include "hosts/host.h"

namespace rejoin::simulation {

// At any time. 0 allows any.
std::string overlong_clock(const Host& host, std::uint64_t entries_max);
// Of one that is at rest: its store holds the live state, a log up to the next checkpoint, and the
// record of retired ids.
std::string overgrown_store(Host& host);

// Whether it remembers removed elements that garbage collection would drop.
bool could_forget_elements(const Host& host, const std::string& space);

}  // namespace rejoin::simulation
