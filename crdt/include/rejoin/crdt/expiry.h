// Expiry: what is under a name is gone at a time (docs/concepts/data-types.md, "Expiry").
//
// The time is state like any other. A document that is told a later one (set_time) shows nothing
// there, and still holds it: clock and hash do not change. It is removed when all members have said
// that the time has passed (collect_expired). A node does both by itself.
//
// Example: "s1" expires at 10. A, cut off, renews it until 20. From 10 on B shows no "s1"; when
// they meet at 15 both show all of it, until 20.
//
// A write at or below what has expired begins anew, with nothing there and no expiry. What was
// there is set aside, and comes back if it had not expired after all: the writer's clock was ahead,
// or somebody renewed it concurrently. Threads: as for the document.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "rejoin/crdt/transaction.h"

namespace rejoin {

using WallTime = std::chrono::sys_time<std::chrono::milliseconds>;

// Lets all that has the path's last name, of whatever type, expire. Replaces the expiries that it
// saw; of concurrent ones the latest counts. Other writes leave it, MapRef::remove() ends it. Does
// nothing where nothing is shown. `invalid_argument` unless the path names a child of a map below
// maps, `out_of_range` for a time before 1970 or after 9999. O(depth + log expiries).
Status expire_at(Transaction& transaction, const Path& path, WallTime time);
// The same, counted from the document's time; `invalid_argument` where it was told none. If that
// time is behind, the TTL is corrected or refused as `busy` (rejoin/crdt/clock_doubt.h).
Status expire_after(Transaction& transaction, const Path& path, std::chrono::milliseconds span);
// Ends the path's own expiry, and wins over concurrent ones.
Status persist(Transaction& transaction, const Path& path);

// When it is gone: the earliest expiry at or above it. Nothing: never, or nothing is there.
std::optional<WallTime> expiry_of(const View& view);

// ---- For whoever hosts documents without a node ----

// What the wall clock shows; it may go back. Until the first call nothing expires. True when that
// passed an expiry: Document::take_changes() has the paths. No transaction may be open.
bool set_time(Document& document, WallTime now);
bool has_expiries(const Document& document);
bool has_due_expiries(const Document& document);  // that have passed, and are not collected
// The first time after the document's at which set_time() has something to do.
std::optional<WallTime> next_expiry(const Document& document);
// Whether collect_expired() may have something to do for the member `self`.
bool awaits_collection(const Document& document, const std::string& self);

struct ExpiryMembers {
  std::string self;
  std::vector<std::string> others;        // all who must agree
  std::vector<std::string> lacking = {};  // of these, who is known here not to have the document
  bool are_complete = true;               // else nothing is removed
  // Writers that are not members. This member votes for an expiry only when they have, or when
  // both its time and the write that set it are older than `patience`.
  std::vector<std::string> dependents = {};
  std::chrono::milliseconds patience{0};
  bool votes = true;  // false: nobody counts this replica's vote, so it writes none
};
struct ExpiryCollection {
  std::size_t waiting = 0;  // expiries that have passed here, and wait for others
  bool has_more = false;    // than one transaction should take: call again
};
// Brings back what this replica set aside too early, removes what all members agree has expired,
// and says what has expired here. Writes nothing when nothing is new. O(waiting + what it moves).
Result<ExpiryCollection> collect_expired(Transaction& transaction, const ExpiryMembers& members);

}  // namespace rejoin
