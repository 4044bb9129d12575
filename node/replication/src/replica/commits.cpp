#include "replica/commits.h"

#include <algorithm>
#include <utility>

#include "rejoin/crdt/history.h"
#include "rejoin/crdt/hosting.h"
#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/value.h"
#include "replica/currency.h"
#include "replica/expiry.h"
#include "replica/push.h"
#include "replica/retired_ids.h"
#include "replica/writer.h"

namespace rejoin::node::commits {

namespace {

Status check_writable(const Step& step) {
  const std::string& space = step.replica.name;
  if (step.replica.is_leaving) {
    return make_error(ErrorCode::busy, "the space is being dropped from this node", space);
  }
  if (step.is_read_only()) {
    return make_error(ErrorCode::invalid_argument,
                      "the space is read-only on this device; to change that, add it to `write` in "
                      "the hub's [[devices]] rule",
                      space);
  }
  if (const Replica::Merge* merge = step.replica.copy.merge.get();
      merge && merge->is_rebase && merge->phase >= Replica::Merge::Phase::joining) {
    return make_error(ErrorCode::busy, "offline writes are being rebased; try again later", space);
  }
  if (!step.is_log_full()) return {};
  return make_error(ErrorCode::busy, "too many commits are waiting for the disk; try again later",
                    space);
}

Status check_sorted_set_support(const NodeView& node) {
  const std::set<std::string> lacking = earlier_members(node);
  if (lacking.empty()) return {};
  return make_error(ErrorCode::unsupported_version,
                    "cannot create a sorted set: member '" + *lacking.begin() +
                        "' has not announced that it supports them; upgrade it and let it "
                        "connect, or remove it from the cluster");
}

// `retired` is the writer's entry among the retired ids before the event.
void record(Step& step, const EventPtr& event, const Dot& retired, bool is_held) {
  Replica& replica = step.replica;
  currency::on_commit(step, *event);
  retired_ids::note_restored(step, retired);
  if (replica.durable) step.append(RecordKind::event, event->encoded());
  if (is_held) {
    step.raise_barrier();
    replica.log.held.emplace_back(replica.log.barrier, event);
  } else {
    push::queue_own(step, {event});
  }
  replica.recent.add(event, is_held ? replica.log.barrier : 0, RecentEvents::from_here, step.now());
  step.note_state();
}

}  // namespace

std::set<std::string> earlier_members(const NodeView& node) {
  std::set<std::string> names = node.members.lacking(MemberEntry::sorted_set_capability);
  // A peer's hello is more recent than its entry, because it may have just joined.
  for (const Peer& peer : node.peers.all()) {
    if (peer.policy.level >= transport::ProtocolLevel::sorted_sets) names.erase(peer.name);
  }
  return names;
}

Result<Committed> transact(Step& step, const std::string& author, const std::string& note,
                           const Write& write) {
  if (author.size() > limits::author_bytes_max || note.size() > limits::note_bytes_max) {
    return make_error(ErrorCode::limit_exceeded,
                      "a commit's author may have at most 256 bytes and its note at most 4096",
                      step.replica.name);
  }
  if (!is_valid_utf8(author) || !is_valid_utf8(note)) {
    return make_error(ErrorCode::invalid_argument, "a commit's author or note is not valid UTF-8",
                      step.replica.name);
  }
  if (Status writable = check_writable(step); !writable.ok()) return writable.error();
  return commit(step, author, note, [&](Transaction& transaction) {
    guard_sorted_sets(transaction, [&] { return check_sorted_set_support(step.node); });
    return lend_transaction(transaction, write);
  });
}

Result<Committed> commit(Step& step, const std::string& author, const std::string& note,
                         const Write& write) {
  writer::prepare_write(step);
  expiry::tell_time(step);
  REJOIN_TRY_ASSIGN(Written written, write_to(step, step.document, author, note, write));
  record_written(step, written);
  return Committed{std::move(written.event), step.document.clock()};
}

Result<Written> write_to(Step& step, Document& document, const std::string& author,
                         const std::string& note, const Write& write) {
  const Dot retired{document.self(), document.retired().get(document.self())};
  EventPtr event;
  {
    Transaction transaction = document.begin(
        TransactionOptions{step.context().clock.tick(step.wall_millis()), author, note});
    list_retired_ids_if(transaction, [&] { return !earlier_members(step.node).empty(); });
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
  return Written{std::move(event), retired};
}

void record_written(Step& step, const Written& written) {
  if (!written.event) return;
  if (step.is_counted()) ++step.counters().events_committed;
  record(step, written.event, written.retired, step.replica.durable);
}

// It may leave before it is durable, because repeating the write produces the same event.
Result<Committed> take_up(Step& step, const EventPtr& event) {
  if (Status writable = check_writable(step); !writable.ok()) return writable.error();
  const bool has_sorted_set = std::ranges::any_of(paths_of(*event), [](const Path& path) {
    return std::ranges::count(path.steps(), Type::sorted_set, &rejoin::Step::type) > 0;
  });
  if (Status supported = has_sorted_set ? check_sorted_set_support(step.node) : Status();
      !supported) {
    return supported.error();
  }
  const Dot retired{event->writer(), step.document.retired().get(event->writer())};
  const Result<Applied> applied = step.document.apply(*event);
  if (!applied.ok()) return applied.error();
  if (*applied != Applied::applied) return Committed{nullptr, step.document.clock()};
  ++step.counters().events_committed;
  record(step, event, retired, false);
  return Committed{event, step.document.clock()};
}

}  // namespace rejoin::node::commits
