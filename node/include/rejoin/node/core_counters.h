// The counters of the replication protocol.
#pragma once

#include <cstdint>

namespace rejoin::node {

// How many times each thing happened; names are stable and appear in `rejoin status`.
struct CoreCounters {
  std::uint64_t events_committed = 0;
  std::uint64_t events_applied = 0;  // from others
  std::uint64_t events_duplicate = 0;
  std::uint64_t events_waiting_dropped = 0;
  std::uint64_t events_relayed = 0;
  std::uint64_t deltas_sent = 0;
  std::uint64_t deltas_joined = 0;
  std::uint64_t comparisons = 0;  // begun, of states with peers that cannot be told what they lack
  std::uint64_t transfers_abandoned = 0;  // of either direction
  std::uint64_t event_catchups_sent = 0;
  std::uint64_t certificate_checks = 0;
  std::uint64_t divergences = 0;
  std::uint64_t messages_malformed = 0;
  std::uint64_t messages_rejected = 0;
  std::uint64_t messages_stale = 0;      // of an earlier incarnation of their sender
  std::uint64_t messages_kept_back = 0;  // dropped because too many wait for the disk
  std::uint64_t storage_failures = 0;
  std::uint64_t touches_pruned = 0;
  std::uint64_t elements_forgotten = 0;  // of lists, logs and texts
  std::uint64_t ids_retired = 0;         // replica ids that were left out of the clock
  std::uint64_t replica_ids_replaced = 0;
  std::uint64_t times_ahead = 0;  // remote times that were not adopted
  std::uint64_t load_failures = 0;
  std::uint64_t copies_adopted = 0;
  std::uint64_t copies_resumed = 0;
  std::uint64_t loads_awaited = 0;
  std::uint64_t spaces_removed = 0;
  std::uint64_t messages_denied = 0;  // beyond a device's permissions or limits
  std::uint64_t leaves_given_up = 0;
  std::uint64_t rebases = 0;
  std::uint64_t writes_held = 0;
  std::uint64_t conflicts = 0;         // merges that left a superseded value under a name
  std::uint64_t spaces_suspended = 0;  // that became dormant
  std::uint64_t spaces_woken = 0;
  std::uint64_t repairs = 0;
  std::uint64_t ownership_transfers = 0;
  std::uint64_t owners_met = 0;
  std::uint64_t nonexclusive_writes = 0;
};

}  // namespace rejoin::node
