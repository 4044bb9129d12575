// What an application has read, for the timeline.
#pragma once

#include <string>
#include <vector>

#include "rejoin/crdt/document.h"

namespace rejoin::simulation {

// Such as `reads main /seats/12A = "ada"`. It is empty if none of the paths is the application's.
std::string describe_reads(const std::string& space, const Document& document,
                           const std::vector<Path>& looked_up);

}  // namespace rejoin::simulation
