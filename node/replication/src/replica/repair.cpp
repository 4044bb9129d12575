#include "replica/repair.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "replica/commits.h"
#include "replica/copies.h"
#include "replica/merge.h"
#include "replica/reports.h"
#include "replica/staged.h"
#include "replica/staleness.h"
#include "replica/writer.h"

namespace rejoin::node::repair {

namespace {

using Reason = HeldWrite::Reason;

constexpr int requests_max = 8;
constexpr Micros backoff_max = std::chrono::hours(1);
constexpr const char* repair_author = "rejoin.repair";
constexpr const char* repair_note = "holds diverged values";

// ---- Deciding ----

// Hubs win over leaves. Between other members the greater hash wins, so that one state spreads in
// any topology.
bool must_yield(const Step& step, const Peer& peer, const StateHash& theirs) {
  if (peer.policy.patience != never) return step.is_leaf();
  return theirs > step.document.hash();
}

bool has_own_writes(const Step& step, const Clock& writes) {
  return std::ranges::any_of(
      writes, [&](const auto& entry) { return entry.first.is_kin_of(step.document.self()); });
}

// Each attempt transfers the whole space, so they back off until a peer agrees.
void begin(Step& step, const Peer& peer, Reason reason, Clock surplus = {}) {
  Replica& replica = step.replica;
  if (replica.repair || replica.copy.incoming || !replica.copy.repair_from.empty() ||
      step.now() < replica.repair_allowed_at || step.is_system() || !peer.policy.primary) {
    return;
  }
  copies::discard(step);
  replica.repair = {peer.name, reason, std::move(surplus)};
  replica.repair_backoff =
      std::min(std::max(2 * replica.repair_backoff, step.options().exchange_interval), backoff_max);
  step.checkpoint();  // the stored cells are compared
  step.wake_by(step.now());
}

void end(Step& step) {
  step.replica.repair.reset();
  step.replica.repair_allowed_at = step.now() + step.replica.repair_backoff;
  copies::discard(step);
}

void fail(Step& step, const Peer& peer, const Error& error) {
  if (error.code == ErrorCode::malformed) {
    step.malformed(peer, error.message);
  } else if (error.code != ErrorCode::busy) {
    step.load_failed(step.replica.name, error);
  }
  end(step);
}

// ---- Replacing ----

// Fails unless the hubs were known to lack each write that is only here. Another one may merely be
// on its way to this hub.
Status check_lost(const Step& step, const Clock& surplus, const Document& successor) {
  const Clock lost = step.document.clock_with_retired().beyond(successor.clock_with_retired());
  const bool are_known = std::ranges::all_of(lost, [&](const auto& entry) {
    const ReplicaId& id = entry.first;
    return successor.seen(id) < std::max(surplus.get(id), step.document.retired().get(id));
  });
  if (!lost.empty() && are_known && !has_own_writes(step, lost)) return {};
  return make_error(ErrorCode::busy, "the hubs have not lost these writes");
}

// The clock has gone back.
void forget_lost_writes(Step& step) {
  Replica& replica = step.replica;
  const Clock& clock = step.document.clock();
  const auto lower = [&](Clock& kept) { kept.meet(clock); };
  lower(replica.log.durable);
  if (replica.log.in_flight) lower(*replica.log.in_flight);
  replica.garbage.stable.for_each_clock(lower);
  replica.recent.keep_only(clock);
  for (const Peer& peer : step.audience()) {
    Progress* progress = replica.find(peer);
    if (progress == nullptr) continue;
    progress->surplus.reset();
    progress->staleness.mark.reset();
    progress->acks.sent = Clock{};
  }
}

Status hold(Transaction& transaction, const ReplacedValues& values, const std::string& node) {
  for (const auto& [path, json] : values.entries)
    REJOIN_TRY(hold_value(transaction, path, Reason::diverged, node, json));
  return {};
}

// One side has missed an erasure, or a write that followed it. Neither value may stay.
Status remove_erased(Transaction& transaction, const ReplacedValues& values) {
  for (const Path& path : values.erased) {
    const rejoin::Step& last = path.steps().back();
    REJOIN_TRY(transaction.root().at(path.parent()).remove(last.key.contents(), last.type));
  }
  return {};
}

// Commits a batch that is not the last as an ordinary write, and keeps the state. The next attempt
// finds these values held in the peer's state, so memory never has more than one batch.
Status hold_batch(Step& step, const Peer& peer, const ReplacedValues& values) {
  if (step.is_read_only()) {
    return make_error(ErrorCode::limit_exceeded,
                      "more values differ from the hub's than this device can hold; export the "
                      "space here and import it on a hub, and then drop it here");
  }
  REJOIN_TRY(commits::commit(step, repair_author, repair_note, [&](Transaction& transaction) {
    return hold(transaction, values, step.options().name);
  }));
  step.counters().writes_held += values.entries.size();
  step.replica.repair_backoff = Micros{0};
  end(step);
  reports::ask_again(step, peer);
  return {};
}

void note_repaired(Step& step, const Peer& peer, Reason reason, std::size_t held) {
  ++step.counters().repairs;
  step.counters().writes_held += held;
  std::string detail = reason == Reason::diverged ? "the states had diverged"
                                                  : "no hub has some of its writes any more";
  detail += "; the replaced values are held";
  step.notice(Notice::Kind::repaired, step.replica.name, peer.name, std::move(detail));
}

Status replace(Step& step, const Peer& peer, const Replica::Repair& repair, Document successor,
               const Suspects& suspects) {
  Document& document = step.document;
  const Reason reason = repair.reason;
  if (reason == Reason::lost_by_hubs) {
    REJOIN_TRY(check_lost(step, repair.surplus, successor));
  } else if (!staleness::is_level(step, peer) && !step.is_read_only()) {
    return make_error(ErrorCode::busy, "the replica must rebase first");
  }
  if (!writer::accepts_claim(step, peer, successor.seen(document.self())))
    return make_error(ErrorCode::busy, "the peer claims writes of this replica");

  // Afterwards, the two differ only by the cause of the repair.
  if (!document.includes(successor.clock_with_retired())) {
    REJOIN_TRY(
        catch_load_error([&] { merge::join(step, peer, difference(successor, document), 0); }));
    if (!document.includes(successor.clock_with_retired()))
      return make_error(ErrorCode::busy, "the peer's new writes could not be joined");
  }
  std::vector<HiddenPlace> erased;
  if (reason == Reason::diverged) {
    REJOIN_TRY(join_difference(document, successor));
    if (successor.hash() == document.hash())
      return make_error(ErrorCode::busy, "the states are equal");
    REJOIN_TRY(catch_load_error([&] {
      erased = erased_places(document);
      std::ranges::copy(erased_places(successor), std::back_inserter(erased));
    }));
  }
  REJOIN_TRY_ASSIGN(ReplacedValues values, replaced_values(document, successor, suspects, erased));
  if (!values.is_complete || !suspects.is_complete) {
    if (!values.entries.empty()) return hold_batch(step, peer, values);
    repair.comparison->resume(std::move(values.erased));  // only a stored comparison pauses
    return {};
  }

  // The values are held before the successor becomes visible, so a failure loses nothing.
  commits::Written holding;
  if (!step.is_read_only()) {
    writer::prepare_write(step);
    take_identity(successor, document);
    const auto write = [&](Transaction& transaction) -> Status {
      REJOIN_TRY(hold(transaction, values, step.options().name));
      return remove_erased(transaction, values);
    };
    REJOIN_TRY_ASSIGN(holding,
                      commits::write_to(step, successor, repair_author, repair_note, write));
  }
  staged::install(step, std::move(successor));
  if (reason == Reason::lost_by_hubs) forget_lost_writes(step);
  if (step.replica.durable) step.raise_retired_barrier();
  commits::record_written(step, holding);
  step.note_state();

  note_repaired(step, peer, reason, values.entries.size());
  if (step.is_read_only())
    step.effects.cluster.emplace_back(
        cluster_effect::HoldLocally{reason, std::move(values.entries)});
  end(step);
  reports::ask_again(step, peer);
  return {};
}

// ---- Getting the peer's state ----

// A state in memory serves where either side does not store the space.
Micros request(Step& step, const Peer& peer, Replica::Repair& repair) {
  const Progress& progress = step.progress(peer);
  if (repair.request_at > step.now()) return repair.request_at;
  repair.request_at = step.now() + step.node.peers.backoff(peer, repair.requests);
  if (progress.transfer.incoming || !step.is_durable(step.replica.copy.staged_at))
    return repair.request_at;
  if (++repair.requests > requests_max) {
    end(step);
    return never;
  }
  if (!copies::request(step, peer))
    step.send(peer, transport::Copy{step.replica.name, transport::Copy::Kind::state});
  return repair.request_at;
}

Status take_state(Step& step, const Peer& peer, const Replica::Repair& repair, const Delta& state) {
  if (!is_paged(step.document)) {
    REJOIN_TRY_ASSIGN(Document successor, successor_from(state, step.document));
    const Suspects suspects = compare_in_memory(step.document, successor);
    return replace(step, peer, repair, std::move(successor), suspects);
  }
  const std::string name = staging_name(step.replica.name);
  const PagedStorage& paged = step.context().paged;
  REJOIN_TRY_ASSIGN(CopyPage page, copy_from(state, {paged.store->cells_of(name), paged.cache}));
  step.replica.copy.incoming = {.peer = peer.name,
                                .header = std::move(page.header),
                                .incarnation = peer.incarnation,
                                .progress_at = step.now()};
  copies::stage(step, name, std::move(page.cells), true);
  return {};
}

// One step of verifying the staged copy, comparing it, and replacing the state by it.
Status take_copy(Step& step, const Peer& peer, Replica::Repair& repair,
                 Replica::IncomingCopy& incoming) {
  const std::string name = staging_name(step.replica.name);
  if (!repair.comparison) {
    REJOIN_TRY_ASSIGN(const bool is_verified, staged::verify(step, incoming));
    if (!is_verified) return {};
    repair.comparison = std::make_shared<StoredComparison>(
        step.document, incoming.header, step.context().paged.store->cells_of(name));
  }
  const Result<bool> is_compared = repair.comparison->advance(step.document, step.part_bytes());
  REJOIN_TRY(staged::tolerate_failed_read(step, incoming, is_compared));
  if (!is_compared || !*is_compared) return {};
  REJOIN_TRY_ASSIGN(Document successor, staged::open(step, incoming.header));
  return replace(step, peer, repair, std::move(successor), repair.comparison->suspects());
}

}  // namespace

void on_divergence(Step& step, const Peer& peer, const StateHash& theirs) {
  if (must_yield(step, peer, theirs)) begin(step, peer, Reason::diverged);
}

// The writes are lost if the hub still lacks them after it has caught up with all other hubs.
void on_report(Step& step, const Peer& peer, const transport::ClockReport& report,
               const Clock* applied) {
  if (!step.is_read_only() || !peer.policy.trusted) return;
  std::unique_ptr<Progress::Surplus>& surplus = step.progress(peer).surplus;
  const auto missing = [&](const Clock& clock) {
    return step.replica.without_retired(clock).beyond(applied ? *applied : report.applied);
  };
  if (surplus && applied != nullptr && missing(surplus->clock).empty()) surplus.reset();
  if (!surplus) {
    if (applied == nullptr || !applied->includes(step.document.clock())) {
      surplus =
          std::make_unique<Progress::Surplus>(Progress::Surplus{step.now(), step.document.clock()});
    }
    return;
  }
  const Micros lost_at = surplus->since + step.options().peer_timeout;
  if (bounded_millis(report.currency.synced_at) >=
          peer.clock.stated + staleness::whole_millis(lost_at) &&
      !has_own_writes(step, missing(surplus->clock))) {
    begin(step, peer, Reason::lost_by_hubs, surplus->clock);
  }
}

void on_agreement(Step& step, const Peer& peer) {
  Replica& replica = step.replica;
  step.progress(peer).surplus.reset();
  if (replica.repair && replica.repair->peer == peer.name && peer.policy.primary) end(step);
  if (!replica.repair && step.now() >= replica.repair_allowed_at + replica.repair_backoff)
    replica.repair_backoff = Micros{0};
}

bool takes_transfer(Step& step, const Peer& peer, std::string_view bytes) {
  const std::optional<Replica::Repair>& repair = step.replica.repair;
  if (!repair || repair->peer != peer.name || !peer.policy.primary || step.replica.copy.incoming ||
      bytes.starts_with(copies::page_format)) {
    return false;
  }
  const Result<Delta> state = Delta::decode(std::string(bytes));
  // Another delta may omit retired ids without listing them.
  if (!state || state->scope != Delta::Scope::whole ||
      (state->retired.empty() && state->retired_hash != StateHash{})) {
    return false;
  }
  if (!step.context().room.take(step.replica.name, *state)) return true;
  if (const Status taken = take_state(step, peer, *repair, *state); !taken)
    fail(step, peer, taken.error());
  return true;
}

Micros tick(Step& step) {
  Replica& replica = step.replica;
  if (!replica.repair) return never;
  Replica::Repair& repair = *replica.repair;
  const Peer* peer = step.node.peers.find(repair.peer);
  std::optional<Replica::IncomingCopy>& incoming = replica.copy.incoming;
  const bool is_staged = incoming && !incoming->header.empty();
  if (peer == nullptr || !replica.reaches(*peer) ||
      (is_staged && incoming->incarnation != peer->incarnation)) {
    end(step);
    return never;
  }
  if (!incoming) return request(step, *peer, repair);
  if (!is_staged || !step.is_durable(replica.copy.staged_at))
    return step.now() + step.options().peer_timeout;
  if (const Status done = take_copy(step, *peer, repair, *incoming); !done)
    fail(step, *peer, done.error());
  return replica.repair ? step.now() + Micros{1} : never;
}

}  // namespace rejoin::node::repair
