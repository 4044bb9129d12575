// Expiry: an entry and everything below it disappear at a set time (docs/concepts/data-types.md).
//
// The time is replicated like any other state. Each node hides the entry once its own clock has
// passed that time, and the entry is deleted when all members agree.
//
// Example: "s1" expires at 10. During a partition, A renews it until 20. From 10 on, B hides "s1".
// When they reconnect at 15, both show all of it until 20.
//
// A write at or below an expired entry starts a new one, without an expiry. The old content returns
// if it turns out not to have expired, because the writer's clock was ahead or because another node
// renewed it concurrently.
#pragma once

#include <chrono>
#include <optional>

#include "rejoin/api/transaction.h"

namespace rejoin {

using WallTime = std::chrono::sys_time<std::chrono::milliseconds>;

// Sets the expiry of the entries with the path's last name, of any type, and does nothing if there
// are none. It replaces the expiries that this node has seen; of concurrent ones, the latest wins.
// Other writes keep the expiry, and MapRef::remove() ends it. O(depth + log expiries).
//
// Returns `invalid_argument` unless all ancestors are maps, and `out_of_range` for a time before
// 1970 or after 9999.
Status expire_at(Transaction& transaction, const Path& path, WallTime time);
// The same, counted from now. If the node's clock is known to be behind, the TTL is corrected or
// refused as `busy`. Returns `invalid_argument` for a Document whose time was never set.
Status expire_after(Transaction& transaction, const Path& path, std::chrono::milliseconds span);
// Removes the path's own expiry. It wins over concurrent expiries.
Status persist(Transaction& transaction, const Path& path);

// Returns the earliest expiry at or above the view, if it exists and has one.
std::optional<WallTime> expiry_of(const View& view);

}  // namespace rejoin
