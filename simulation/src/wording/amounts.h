// Amounts as people read them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "rejoin/simulation/deployment.h"
#include "text/units.h"

namespace rejoin::simulation {

inline constexpr Duration a_day = std::chrono::hours(24);

std::string moment_text(Duration at);  // "09:30:00", "day 2 09:30:00"
std::string share_text(double share);  // "99.5%"
std::string count_text(std::uint64_t count, const std::string& thing);  // "1 commit", "2 commits"
std::string names_text(const std::vector<std::string>& names);          // "a, b, c and 7 more"

}  // namespace rejoin::simulation
