#include "space/commits.h"

#include <algorithm>

#include "broadcast/broadcast.h"
#include "changes.h"
#include "fleet/rebases.h"
#include "garbage/collection.h"
#include "garbage/expiry.h"
#include "garbage/retirement.h"
#include "membership/member_entry.h"
#include "membership/membership.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "peers/wall_clocks.h"
#include "rejoin/crdt/hosting.h"
#include "rejoin/crdt/limits.h"
#include "scheduler.h"
#include "sending/sender.h"
#include "space/log.h"
#include "space/own_ids.h"
#include "transfers/copies.h"

namespace rejoin::node {

Status Commits::check_writable(const SpaceReplica& space) const {
  if (space.is_leaving) {
    return make_error(ErrorCode::busy, "the space is being dropped from this node", space.name);
  }
  if (uses_.visibility.is_read_only(space)) {
    return make_error(ErrorCode::invalid_argument,
                      "the space is read-only on this device; to change that, add it to `write` in "
                      "the hub's [[devices]] rule",
                      space.name);
  }
  if (!space.durable || !uses_.log.is_full()) return {};
  return make_error(ErrorCode::busy, "too many commits are waiting for the disk; try again later",
                    space.name);
}

std::set<std::string> Commits::earlier_members() const {
  std::set<std::string> names = uses_.membership.lacking(MemberEntry::sorted_set_capability);
  // A peer's hello is more recent than its entry: it may have just joined, or been downgraded.
  for (const Peer& peer : uses_.peers.all()) {
    if (peer.level >= transport::ProtocolLevel::sorted_sets) names.erase(peer.name);
  }
  return names;
}

Status Commits::check_sorted_set_support() const {
  const std::set<std::string> lacking = earlier_members();
  if (lacking.empty()) return {};
  return make_error(ErrorCode::unsupported_version,
                    "cannot create a sorted set: member '" + *lacking.begin() +
                        "' has not announced that it supports them; upgrade it and let it "
                        "connect, or remove it from the cluster");
}

Result<Committed> Commits::transact(SpaceReplica& space, const std::string& author,
                                    const std::string& note,
                                    const std::function<Status(Transaction&)>& write) {
  if (author.size() > limits::author_bytes_max || note.size() > limits::note_bytes_max) {
    return make_error(ErrorCode::limit_exceeded,
                      "a commit's author may have at most 256 bytes and its note at most 4096",
                      space.name);
  }
  if (!is_valid_utf8(author) || !is_valid_utf8(note)) {
    return make_error(ErrorCode::invalid_argument, "a commit's author or note is not valid UTF-8",
                      space.name);
  }
  if (Status writable = check_writable(space); !writable.ok()) return writable.error();
  return commit(space, author, note, [&](Transaction& transaction) {
    guard_sorted_sets(transaction, [this] { return check_sorted_set_support(); });
    return lend_transaction(transaction, write);
  });
}

Result<Committed> Commits::commit(SpaceReplica& space, const std::string& author,
                                  const std::string& note,
                                  const std::function<Status(Transaction&)>& write) {
  uses_.clocks.watch_own();
  uses_.own_ids.make_ready(space);
  uses_.expiry.tell_time(space);
  const ReplicaId self = space.document.self();
  const Dot left_out{self, space.document.retired().get(self)};
  EventPtr event;
  {
    Transaction transaction = space.document.begin(
        TransactionOptions{context_.clock.tick(context_.now.wall_millis), author, note});
    list_retired_ids_if(transaction, [this] { return !earlier_members().empty(); });
    Status status;
    if (Status loaded = catch_load_error([&] { status = write(transaction); }); !loaded.ok()) {
      status = std::move(loaded);
    }
    if (!status.ok()) {
      transaction.abort();
      return status.error();
    }
    event = transaction.commit();
  }
  if (event) {
    if (uses_.visibility.is_counted(space)) ++counters().events_committed;
    uses_.rebases.note_commit(space, *event);
    uses_.retirement.named_again(space, left_out);
    if (space.durable) {
      uses_.log.add_own(space, event);
    } else {
      uses_.broadcast.push_soon(space, {event});
    }
    space.recent.add(event, space.durable ? space.gate() : 0, RecentEvents::from_here, now());
    uses_.changes.state(space);
  }
  Clock token = space.document.clock();
  return Committed{std::move(event), std::move(token)};
}

// It may leave before it is durable: whoever writes the same again writes this event.
Result<Committed> Commits::take_up(SpaceReplica& space, const EventPtr& event) {
  if (Status writable = check_writable(space); !writable.ok()) return writable.error();
  for (const Path& path : paths_of(*event)) {
    if (std::ranges::count(path.steps(), Type::sorted_set, &Step::type) == 0) continue;
    if (Status supported = check_sorted_set_support(); !supported) return supported.error();
    break;
  }
  const Dot left_out{event->writer(), space.document.retired().get(event->writer())};
  const Result<Applied> applied = space.document.apply(*event);
  if (!applied.ok()) return applied.error();
  if (*applied != Applied::applied) return Committed{nullptr, space.document.clock()};
  ++counters().events_committed;
  uses_.rebases.note_commit(space, *event);
  uses_.retirement.named_again(space, left_out);
  if (space.durable) uses_.log.add(space, RecordKind::event, event->encoded());
  uses_.broadcast.push_soon(space, {event});
  space.recent.add(event, 0, RecentEvents::from_here, now());
  uses_.changes.state(space);
  return Committed{event, space.document.clock()};
}

void Commits::persisted(std::uint64_t ticket, const Status& outcome) {
  auto written = uses_.log.ended(ticket, outcome);
  if (!written) return;
  for (Log::Written& one : *written) {
    SpaceReplica& space = *one.space;
    const ReplicaId self = space.document.self();
    const Clock& former = space.durable_part();
    const bool others = std::ranges::any_of(one.clock, [&](const auto& entry) {
      return entry.first != self && entry.second > former.get(entry.first);
    });
    uses_.broadcast.push_soon(space,
                              space.became_durable(std::move(one.clock), uses_.log.durable()));
    uses_.broadcast.became_durable(space, others);
    uses_.changes.clock(space);
    if (is_paged(space.document)) uses_.collection.look_soon(space);   // it may have stored garbage
    if (uses_.peers.all().empty()) uses_.retirement.look_soon(space);  // no report comes
  }
  // New events leave before the reports that were kept back with them: whoever reads the report
  // then has the events already.
  uses_.scheduler.flush();
  uses_.copies.note_durable();
  uses_.sender.open_gate(uses_.log.durable());
}

}  // namespace rejoin::node
