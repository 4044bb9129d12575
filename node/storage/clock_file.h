// clock.json in the data directory: the node's ClockRecord.
#pragma once

#include <optional>
#include <string>

#include "rejoin/crdt/result.h"
#include "rejoin/node/clock_record.h"

namespace rejoin::node {

// Unset if the file is missing or damaged.
std::optional<ClockRecord> load_clock_record(const std::string& directory);
Status save_clock_record(const std::string& directory, const ClockRecord& record);

}  // namespace rejoin::node
