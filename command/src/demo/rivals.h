// A cut through which three customers are served on both sides, so that writes really lose.
#pragma once

#include <string_view>

#include "demo/cluster.h"

namespace rejoin::demo {

// One of the answers, for who wants to try the search.
inline constexpr std::string_view rival_answer = "Your bike will be ready on Friday at 17:00.";

// Returns when the cut has healed, and every node has all of it.
Status play_rivals(Cluster& cluster);

}  // namespace rejoin::demo
