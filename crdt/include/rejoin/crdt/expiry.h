// Expiry (rejoin/api/expiry.h) for programs that host documents without a node.
//
// A document that is given a later time (set_time) hides what has expired, and still holds it:
// clock and hash do not change. It is removed when all members have said that the time has passed
// (collect_expired). A node does both by itself. Threads: as for the document.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "rejoin/api/expiry.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"

namespace rejoin {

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
  // Expiries that have passed here, and wait for others. Of very many, those that were examined.
  std::size_t waiting = 0;
  bool has_more = false;  // than one transaction should take: call again
};
// Brings back what this replica set aside too early, removes what all members agree has expired,
// and says what has expired here. Writes nothing when nothing is new. One call examines a
// bounded number of expiries.
Result<ExpiryCollection> collect_expired(Transaction& transaction, const ExpiryMembers& members);

}  // namespace rejoin
