// What a host knows about errors of the clock that it gives to set_time() (rejoin/crdt/expiry.h).
// Expired entries are always hidden by that clock. Doubt only delays deletion, and moves the time
// from which a relative TTL counts. Threads: as for the document.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "rejoin/crdt/document.h"

namespace rejoin {

class Transaction;

// By how much each provisional clock has turned out to be behind, by its id.
using TtlCorrections = std::map<std::uint32_t, std::chrono::milliseconds>;

struct ClockDoubt {
  // The clock may be ahead by this much. An entry is deleted that long after its deadline.
  std::chrono::milliseconds ahead{0};
  // The clock has run steadily since this time, so a TTL that was set later is deleted on time.
  std::chrono::sys_time<std::chrono::milliseconds> steady_since = {};
  // The clock is behind by this much, which is added to relative TTLs. Unset if the amount is
  // unknown: they are then refused.
  std::optional<std::chrono::milliseconds> behind = std::chrono::milliseconds(0);
  // Unless it is 0, the clock is unverified, and relative TTLs are stored with this id.
  std::uint32_t provisional_clock = 0;
  // collect_expired() applies these first. Another pointer makes it examine all expiries again.
  std::shared_ptr<const TtlCorrections> corrections = {};
};

// Until the first call, the clock is trusted.
void set_clock_doubt(Document& document, const ClockDoubt& doubt);
// Of the document that the view belongs to.
const ClockDoubt& clock_doubt(const View& view);
// What must be added to a relative TTL that is counted from the clock; `busy` if that is unknown.
Result<std::chrono::milliseconds> ttl_correction(const View& view);
// Like expire_at(), for a deadline that the caller has counted from the corrected clock.
Status end_ttl_at(Transaction& transaction, const Path& path,
                  std::chrono::sys_time<std::chrono::milliseconds> time);
bool awaits_ttl_corrections(const Document& document);

}  // namespace rejoin
