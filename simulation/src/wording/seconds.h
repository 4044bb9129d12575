// Virtual times for people.
#pragma once

#include <string>

#include "rejoin/simulation/scenario.h"
#include "text/units.h"

namespace rejoin::simulation {

inline std::string seconds(Duration at) {  // "52.059 s"
  return decimal_text(static_cast<double>(at.count()) / 1e6, std::chars_format::fixed, 3) + " s";
}

}  // namespace rejoin::simulation
