#include "replica/expired_entries.h"

#include <algorithm>

#include "host/paging.h"
#include "rejoin/crdt/clock_doubt.h"
#include "replica/commits.h"
#include "replica/expiry.h"

namespace rejoin::node::expired_entries {

namespace {

constexpr const char* expiry_author = "rejoin.expiry";
constexpr Micros rest_max = std::chrono::minutes(1);
// Pauses grow with the cost of a pass: all members get every vote, and each waiting entry is read.
constexpr std::int64_t voters_per_interval = 8;
constexpr Micros pause_per_waiting_entry{50};
constexpr int passes_per_patience = 16;
constexpr Micros pause_between_batches = std::chrono::milliseconds(20);

ExpiryMembers voters(const Step& step) {
  const std::string& space = step.replica.name;
  ExpiryMembers voters{step.options().name, {}};
  if (step.is_device()) {  // it leaves the removal to the hubs
    const Permissions& permissions = step.own_grant().permissions;
    voters.are_complete = !permissions.may_read(space);
    voters.votes = voters.are_complete || permissions.votes_in(space);
    return voters;
  }
  voters.dependents = step.node.devices.writers_of(space);
  voters.patience = std::chrono::ceil<std::chrono::milliseconds>(step.options().member_away_after);
  for (const std::string& name : step.holders.names()) {
    if (name == voters.self) continue;
    voters.others.push_back(name);
    const Peer* peer = step.node.peers.find(name);
    if (peer && peer->alive && step.replica.is_absent_at(*peer)) voters.lacking.push_back(name);
  }
  voters.are_complete = step.holders.is_complete();
  return voters;
}

void vote_and_remove(Step& step) {
  const ExpiryMembers members = voters(step);
  ExpiryCollection outcome;
  const auto committed =
      commits::transact(step, expiry_author, "", [&](Transaction& transaction) -> Status {
        const auto collected = collect_expired(transaction, members);
        if (collected) outcome = *collected;
        return collected;
      });
  Replica::Expiry& state = step.replica.expiry;
  const Micros pause =
      step.options().exchange_interval * (1 + std::ssize(members.others) / voters_per_interval) +
      pause_per_waiting_entry * static_cast<std::int64_t>(outcome.waiting);
  // A space that became dormant would begin its sweep again, so a failed read does not end it.
  if (committed || committed.error().code != ErrorCode::io) {
    state.is_sweeping = committed && outcome.has_more;
  }
  state.collect_from = step.now() + (committed && outcome.has_more ? pause_between_batches : pause);
  // A fleet has thousands of spaces that may wait for days.
  const Micros patience =
      step.is_device() ? step.own_grant().patience : step.holders.device_patience();
  if (committed && !committed->event && !state.is_sweeping)
    state.rest_until = step.now() + std::min(patience / passes_per_patience, rest_max);
}

bool reads_first(Step& step) {
  if (!has_evicted(step.document) || step.replica.garbage.is_unloading) return false;
  const auto read = [now = std::chrono::milliseconds(step.wall_millis())](
                        const Document& document) { read_ahead_of_expiry(document, now); };
  const auto resume = [](Step& later, const Peer* /*peer*/, bool /*has_slot*/) { visit(later); };
  return step.reads_first({ReadAhead::Purpose::expiry, nullptr, read, resume});
}

}  // namespace

void visit(Step& step) {
  Replica::Expiry& state = step.replica.expiry;
  if (reads_first(step)) {
    state.next.reset();
    state.collect_at = never;
    return;
  }
  expiry::tell_time(step);
  const bool is_due = state.collect_from <= step.now() || awaits_ttl_corrections(step.document);
  if (is_due && expiry::awaits_removal(step)) vote_and_remove(step);
  expiry::plan(step);
  if (state.collect_at == never && !has_expiries(step.document)) state = {};
}

}  // namespace rejoin::node::expired_entries
