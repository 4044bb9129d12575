// The counters of a node, in one list for everybody who tells them: the admin socket by `name`, the
// metrics by `metric`.
#pragma once

#include <cstdint>
#include <iterator>

#include "rejoin/crdt/id.h"
#include "rejoin/node/core_counters.h"
#include "rejoin/transport/transport.h"

namespace rejoin::node {

template <class Counters>
struct CounterField {
  const char* name;
  std::uint64_t Counters::*value;
  const char* metric;
  const char* meaning;
};

inline constexpr CounterField<CoreCounters> core_counter_fields[] = {
    {"events_committed", &CoreCounters::events_committed, "rejoin_events_committed_total",
     "Transactions committed on this node."},
    {"events_applied", &CoreCounters::events_applied, "rejoin_events_applied_total",
     "Events from other nodes that were applied."},
    {"events_duplicate", &CoreCounters::events_duplicate, "rejoin_events_duplicate_total",
     "Events received that had already been applied."},
    {"events_waiting_dropped", &CoreCounters::events_waiting_dropped,
     "rejoin_events_waiting_dropped_total",
     "Events dropped because too many were waiting for their dependencies. They are sent again."},
    {"events_relayed", &CoreCounters::events_relayed, "rejoin_events_relayed_total",
     "Events from other nodes that were forwarded."},
    {"deltas_sent", &CoreCounters::deltas_sent, "rejoin_deltas_sent_total",
     "Deltas sent to peers that were behind."},
    {"deltas_joined", &CoreCounters::deltas_joined, "rejoin_deltas_joined_total",
     "Deltas received and merged."},
    {"comparisons", &CoreCounters::comparisons, "rejoin_comparisons_total",
     "Full-state reconciliations started with peers that were offline for a long time."},
    {"transfers_abandoned", &CoreCounters::transfers_abandoned, "rejoin_transfers_abandoned_total",
     "Incoming or outgoing transfers abandoned because they stalled."},
    {"event_catchups_sent", &CoreCounters::event_catchups_sent, "rejoin_event_catchups_sent_total",
     "Times that a peer was sent the events it was missing."},
    {"certificate_checks", &CoreCounters::certificate_checks, "rejoin_certificate_checks_total",
     "State hash checks of one space against a peer with an equal clock. While all spaces match, "
     "one combined hash is compared instead, which is not counted."},
    {"divergences", &CoreCounters::divergences, "rejoin_divergences_total",
     "State hash checks that found different hashes. Must be 0."},
    {"messages_malformed", &CoreCounters::messages_malformed, "rejoin_messages_malformed_total",
     "Messages dropped because they could not be parsed or violated the protocol."},
    {"messages_rejected", &CoreCounters::messages_rejected, "rejoin_messages_rejected_total",
     "Messages rejected because the sender has another cluster name or protocol version."},
    {"messages_stale", &CoreCounters::messages_stale, "rejoin_messages_stale_total",
     "Messages from or for a process that has since exited."},
    {"messages_kept_back", &CoreCounters::messages_kept_back, "rejoin_messages_kept_back_total",
     "Messages dropped because too many were waiting for the disk."},
    {"storage_failures", &CoreCounters::storage_failures, "rejoin_storage_failures_total",
     "Group commits that failed to be written. They are retried."},
    {"touches_pruned", &CoreCounters::touches_pruned, "rejoin_touches_pruned_total",
     "Tombstones garbage-collected after every member had seen the removal."},
    {"elements_forgotten", &CoreCounters::elements_forgotten, "rejoin_elements_forgotten_total",
     "Removed elements of lists, logs and texts that were garbage-collected."},
    {"ids_retired", &CoreCounters::ids_retired, "rejoin_ids_retired_total",
     "Replica ids of departed writers that were removed from a clock."},
    {"replica_ids_replaced", &CoreCounters::replica_ids_replaced,
     "rejoin_replica_ids_replaced_total", "Times that a space switched to a new replica id."},
    {"times_ahead", &CoreCounters::times_ahead, "rejoin_times_ahead_total",
     "Event timestamps not adopted because they were too far ahead of this node's clock."},
    {"load_failures", &CoreCounters::load_failures, "rejoin_load_failures_total",
     "Times that replication could not load stored data."},
    {"copies_adopted", &CoreCounters::copies_adopted, "rejoin_copies_adopted_total",
     "Disk-to-disk copies of a space that were received from a peer."},
    {"copies_resumed", &CoreCounters::copies_resumed, "rejoin_copies_resumed_total",
     "Interrupted copies that continued from their last page."},
    {"loads_awaited", &CoreCounters::loads_awaited, "rejoin_loads_awaited_total",
     "Times that peers' events waited for stored data to be read."},
    {"spaces_removed", &CoreCounters::spaces_removed, "rejoin_spaces_removed_total",
     "Spaces that were dropped from this node or deleted."},
    {"messages_denied", &CoreCounters::messages_denied, "rejoin_messages_denied_total",
     "Messages from devices that were dropped because they exceeded a permission or a limit."},
    {"leaves_given_up", &CoreCounters::leaves_given_up, "rejoin_leaves_given_up_total",
     "Times that this node stopped waiting for an absent leaf."},
    {"rebases", &CoreCounters::rebases, "rejoin_rebases_total",
     "Times that a space was rebased after a long absence."},
    {"writes_held", &CoreCounters::writes_held, "rejoin_writes_held_total",
     "Writes that had no target in a merge or a rebase, or that a repair replaced."},
    {"conflicts", &CoreCounters::conflicts, "rejoin_conflicts_total",
     "Times that a merge left a name with a value that a concurrent write has superseded."},
    {"repairs", &CoreCounters::repairs, "rejoin_repairs_total",
     "Times that a space was replaced by a peer's state, because the two had diverged or the hubs "
     "had lost writes."},
    {"spaces_suspended", &CoreCounters::spaces_suspended, "rejoin_spaces_suspended_total",
     "Times that a space became dormant."},
    {"spaces_woken", &CoreCounters::spaces_woken, "rejoin_spaces_woken_total",
     "Times that a dormant space was loaded into memory."},
    {"ownership_transfers", &CoreCounters::ownership_transfers, "rejoin_ownership_transfers_total",
     "Times that this node passed on the ownership of a space, or took it over."},
    {"owners_met", &CoreCounters::owners_met, "rejoin_owners_met_total",
     "Times that a space turned out to have had two owners at once."},
    {"nonexclusive_writes", &CoreCounters::nonexclusive_writes, "rejoin_nonexclusive_writes_total",
     "Exclusive writes that ran under local rules, because the owner was unreachable."},
};
// A new counter is told by everybody, or does not compile.
static_assert(std::size(core_counter_fields) == sizeof(CoreCounters) / sizeof(std::uint64_t));

inline constexpr CounterField<transport::TrafficCounters> traffic_counter_fields[] = {
    {"messages_sent", &transport::TrafficCounters::messages_sent,
     "rejoin_network_sent_messages_total", "Messages passed to the transport."},
    {"messages_received", &transport::TrafficCounters::messages_received,
     "rejoin_network_received_messages_total", "Messages received."},
    {"bytes_sent", &transport::TrafficCounters::bytes_sent, "rejoin_network_sent_bytes_total",
     "Bytes passed to the transport."},
    {"bytes_received", &transport::TrafficCounters::bytes_received,
     "rejoin_network_received_bytes_total", "Bytes received."},
    {"messages_dropped", &transport::TrafficCounters::messages_dropped,
     "rejoin_network_dropped_messages_total",
     "Messages not sent because the peer's queue was full or it was not connected."},
    {"messages_refused", &transport::TrafficCounters::messages_refused,
     "rejoin_network_refused_messages_total",
     "Messages discarded on receipt because they had an invalid sender name or multiple parts."},
    {"peers_refused", &transport::TrafficCounters::peers_refused,
     "rejoin_network_refused_peers_total", "Connections that failed authentication."},
};
static_assert(std::size(traffic_counter_fields) ==
              sizeof(transport::TrafficCounters) / sizeof(std::uint64_t));

}  // namespace rejoin::node
