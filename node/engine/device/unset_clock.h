// A machine without a battery for its clock is in 1970 until the network tells it the time.
#pragma once

#include <string>

#include "core/core.h"

namespace rejoin::node {

inline bool is_clock_unset(const Now& now) { return now.wall_millis < set_clock_millis_min; }
std::string unset_clock_text(const Now& now);
// `busy` where the transaction gives an expiry that was counted from such a clock: what it is for
// would be gone at once wherever the time is right.
Status check_expiries(Transaction& transaction, const Now& now);

}  // namespace rejoin::node
