#include "replica/commits.h"

#include <utility>

#include "host/hosting.h"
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

// A crash may undo an event that peers have. They then return it, as to a disk that has lost
// writes, and the next process writes under another id. But if it spent escrow rights, these could
// be spent again before it returns. The same holds for ownership.
bool must_be_held(const Step& step) {
  const CoreOptions& options = step.options();
  const bool may_leave = options.sends_before_durable && options.confirm_replica_ids &&
                         !step.is_system() && !may_hold_rights(step.document) &&
                         !step.replica.ownership.record.exists() && step.replica.log.held.empty();
  return step.replica.durable && !may_leave;
}

// `retired` is the writer's entry among the retired ids before the event.
void record(Step& step, const EventPtr& event, const Dot& retired, bool is_held) {
  Replica& replica = step.replica;
  currency::on_commit(step, *event);
  retired_ids::note_restored(step, retired);
  if (replica.durable) step.append(RecordKind::event, event->encoded());
  const Position position = step.node.log.next();
  if (is_held) {
    replica.log.held.emplace_back(position, event);
  } else {
    push::queue_own(step, event);
  }
  replica.recent.add(event, is_held ? position : 0, RecentEvents::from_here, step.now());
  step.note_state();
}

}  // namespace

// ---- Without a step ----

Status check_metadata(const std::string& space, const std::string& author,
                      const std::string& note) {
  if (author.size() > limits::author_bytes_max || note.size() > limits::note_bytes_max) {
    return make_error(ErrorCode::limit_exceeded,
                      "a commit's author may have at most 256 bytes and its note at most 4096",
                      space);
  }
  if (is_valid_utf8(author) && is_valid_utf8(note)) return {};
  return make_error(ErrorCode::invalid_argument, "a commit's author or note is not valid UTF-8",
                    space);
}

Result<Written> run_transaction(Document& document, TransactionOptions options,
                                const Write& write) {
  const Dot retired{document.self(), document.retired().get(document.self())};
  Transaction transaction = document.begin(std::move(options));
  Status status;
  if (Status loaded = catch_load_error([&] { status = write(transaction); }); !loaded.ok()) {
    status = std::move(loaded);
  }
  if (status.ok()) return Written{transaction.commit(), retired};
  transaction.abort();
  return status.error();
}

// ---- In a step ----

Status prepare(Step& step) {
  REJOIN_TRY(check_writable(step));
  writer::prepare_write(step);
  return {};
}

bool is_prepared(const Step& step) { return !writer::needs_new_id(step) && check_writable(step); }

Result<Committed> transact(Step& step, const std::string& author, const std::string& note,
                           const Write& write) {
  REJOIN_TRY(check_metadata(step.replica.name, author, note));
  REJOIN_TRY(check_writable(step));
  return commit(step, author, note,
                [&](Transaction& transaction) { return lend_transaction(transaction, write); });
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
  return run_transaction(document, {step.context().clock.tick(step.wall_millis()), author, note},
                         write);
}

void record_written(Step& step, const Written& written) {
  if (!written.event) return;
  if (step.is_counted()) ++step.counters().events_committed;
  record(step, written.event, written.retired, must_be_held(step));
  if (step.replica.durable) step.raise_barrier();
}

// It may leave before it is durable, because repeating the write produces the same event.
Result<Committed> take_up(Step& step, const EventPtr& event) {
  if (Status writable = check_writable(step); !writable.ok()) return writable.error();
  const Dot retired{event->writer(), step.document.retired().get(event->writer())};
  const Result<Applied> applied = step.document.apply(*event);
  if (!applied.ok()) return applied.error();
  if (*applied != Applied::applied) return Committed{nullptr, step.document.clock()};
  ++step.counters().events_committed;
  record(step, event, retired, false);
  return Committed{event, step.document.clock()};
}

}  // namespace rejoin::node::commits
