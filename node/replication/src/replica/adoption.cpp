#include "replica/adoption.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "host/copy_merge.h"
#include "replica/copies.h"
#include "replica/currency.h"
#include "replica/merge.h"
#include "replica/patching.h"
#include "replica/reports.h"
#include "replica/staged.h"
#include "replica/staleness.h"
#include "replica/writer.h"

namespace rejoin::node::adoption {

namespace {

using Phase = Replica::Merge::Phase;

// Replaces the document by `copy` with the document's own writes.
Status replace_by(Step& step, Document copy) {
  REJOIN_TRY(join_difference(step.document, copy));
  staged::install(step, std::move(copy));
  ++step.counters().copies_adopted;
  return {};
}

void fail(Step& step, const Peer& peer, const Error& error) {
  const ErrorCode code = error.code;
  if (code == ErrorCode::malformed) {
    step.malformed(peer, error.message);
  } else if (code != ErrorCode::busy) {
    step.load_failed(step.replica.name, error);
  }
  const bool may_pass = code == ErrorCode::io || code == ErrorCode::busy;
  if (!may_pass) step.replica.copy.retry_at = step.now() + step.options().peer_timeout;
  may_pass || code == ErrorCode::limit_exceeded ? copies::interrupt(step) : copies::discard(step);
}

// ---- Adopting ----

bool can_adopt(const Step& step, const Peer& peer, const CopyMerge& copy, bool is_rebase) {
  if (!peer.policy.trusted || !copy.is_complete()) return false;
  const Document& document = step.document;
  Clock theirs = copy.state().clock;
  theirs.join(copy.state().retired);
  if (theirs.includes(document.clock()) || step.is_read_only()) return true;
  if (is_rebase) return false;
  const std::size_t limit = step.options().delta_bytes_max;
  std::size_t own_bytes = 0;
  theirs.meet(document.clock());
  (void)catch_load_error([&] { own_bytes = backlog_bytes(document, theirs, limit); });
  return own_bytes <= limit || !step.replica.copy.repair_from.empty();
}

Status adopt(Step& step, const Peer& peer, const std::string& header, const Delta& state,
             bool is_rebase) {
  const Clock before = step.document.clock_with_retired();
  REJOIN_TRY_ASSIGN(Document copy, staged::open(step, header));
  REJOIN_TRY(replace_by(step, std::move(copy)));
  merge::note_joined(step, peer, state, 0, before);
  is_rebase ? currency::on_rebased(step, peer) : reports::ask_again(step, peer);
  return {};
}

// ---- Merging ----

Status end_merge(Step& step, const Peer& peer, Replica::Merge& merge) {
  CopyMerge& join = *merge.join;
  Rebase* const rebase = join.rebase();
  if (rebase != nullptr &&
      (!staleness::wants_rebase(step, peer) || !merge::may_rebase(step, peer, *rebase))) {
    return make_error(ErrorCode::busy, "the copy is outdated");
  }
  const Clock before = step.document.clock_with_retired();
  const Clock unsent = step.document.clock().beyond(join.state().clock);
  REJOIN_TRY(replace_by(step, std::move(join.result())));
  const std::unique_ptr<Replica::Merge> ended = std::move(step.replica.copy.merge);
  merge::note_joined(step, peer, join.state(), 0, before);
  if (rebase != nullptr) {
    merge::end_rebase(step, peer, *rebase, unsent);
  } else {
    reports::ask_again(step, peer);
  }
  return {};
}

Status advance(Step& step, Replica::Merge& merge) {
  if (merge.phase != Phase::opening) return merge.join->advance(step.document, step.part_bytes());
  const Replica::Patch* const patch = patching::open(step);
  if (patch == nullptr) return {};
  REJOIN_TRY_ASSIGN(Document opened, staged::open(step, patch->header));
  REJOIN_TRY(merge.join->begin(step.document, std::move(opened), merge.is_rebase,
                               merge::removed_min(step)));
  merge.phase = Phase::joining;
  return {};
}

Status continue_merge(Step& step, const Peer& peer, Replica::IncomingCopy& incoming,
                      Replica::Merge& merge) {
  if (merge.is_rebase == staleness::is_level(step, peer) || step.progress(peer).staleness.is_stale)
    return make_error(ErrorCode::busy, "one of the replicas has become stale or current");
  CopyMerge& join = *merge.join;
  if (merge.phase == Phase::confirming && join.has_followed(step.document)) return {};
  const Status advanced = advance(step, merge);
  REJOIN_TRY(staged::tolerate_failed_read(step, incoming, advanced));

  if (merge.phase == Phase::joining && join.is_done()) {
    // A leaf that has become stale may rebase the writes that it has sent. It then sends no page.
    const bool may_become_stale = peer.policy.patience != never && !merge.is_rebase;
    merge.phase = may_become_stale ? Phase::confirming : Phase::confirmed;
    if (may_become_stale) copies::request_confirmation(step);
  }
  if (advanced && merge.phase == Phase::confirmed) return end_merge(step, peer, merge);
  // Even without cells, so that the next tick follows the batch.
  patching::write(step, merge.phase >= Phase::joining ? join.checkpoint() : StoredCells());
  return {};
}

// ---- Choosing ----

// A rebase makes a leaf as current as it was when it asked. After a slow copy it would be stale
// again, so it first asks for what has changed since.
bool asks_for_update(Step& step, const Peer& peer) {
  constexpr int patience_parts = 8;
  std::optional<staleness::Millis>& asked_at = step.progress(peer).staleness.asked_at;
  const std::optional<staleness::Millis> now = staleness::synced_at(step, peer);
  std::optional<Replica::IncomingCopy>& incoming = step.replica.copy.incoming;
  if (!incoming || !asked_at || !now ||
      *now - *asked_at < staleness::whole_millis(peer.policy.patience) / patience_parts ||
      std::exchange(incoming->was_updated, true)) {
    return false;
  }
  asked_at = now;
  incoming->header.clear();
  copies::request_confirmation(step);
  return true;
}

// `incoming` may be gone afterwards.
Status begin(Step& step, const Peer& peer, Replica::IncomingCopy& incoming) {
  Replica::Copy& state = step.replica.copy;
  const auto cells = step.context().paged.store->cells_of(staging_name(step.replica.name));
  REJOIN_TRY_ASSIGN(auto copy, CopyMerge::create(incoming.header, incoming.position, cells));
  const ReplicaId self = step.document.self();
  const Delta& theirs = copy->state();
  if (!writer::accepts_claim(step, peer,
                             std::max(theirs.clock.get(self), theirs.retired.get(self)))) {
    copies::discard(step);
    return {};
  }
  const bool is_rebase = !staleness::is_level(step, peer);
  const bool is_repair = !state.repair_from.empty();
  if (!copy->is_enough_for(step.document) || (!copy->is_complete() && (is_rebase || is_repair))) {
    copies::request_complete(step);
    return {};
  }
  if (is_rebase && !incoming.verifier && asks_for_update(step, peer)) return {};
  if (copy->is_complete()) {
    REJOIN_TRY_ASSIGN(const bool is_verified, staged::verify(step, incoming));
    if (!is_verified) return {};
  }
  if (can_adopt(step, peer, *copy, is_rebase)) {
    Status adopted = adopt(step, peer, incoming.header, theirs, is_rebase);
    if (adopted || adopted.error().code != ErrorCode::limit_exceeded || is_repair) return adopted;
  }
  if (is_rebase && !staleness::wants_rebase(step, peer))
    return make_error(ErrorCode::busy, "the rebase must wait");
  state.merge = std::make_unique<Replica::Merge>();
  state.merge->join = std::move(copy);
  state.merge->is_rebase = is_rebase;
  step.checkpoint();  // the patch forks this one, or a later one
  copies::stage(step, patch::name_for(step.replica.name), {}, true);
  return {};
}

}  // namespace

void on_checkpoint(Step& step, const StoredCells& dirty, const StoredCells& index) {
  const Status patched = patching::on_checkpoint(step, dirty, index);
  if (patched) return;
  step.load_failed(step.replica.name, patched.error());
  copies::interrupt(step);
}

void tick(Step& step) {
  Replica::Copy& state = step.replica.copy;
  if (!state.incoming || state.incoming->header.empty() || !step.is_durable(state.staged_at))
    return;
  const Peer* peer = step.node.peers.find(state.incoming->peer);
  if (peer == nullptr || peer->incarnation != state.incoming->incarnation) {
    state.incoming->verifier.reset();
    if (state.merge) copies::interrupt(step);
    return;
  }
  const Status done = state.merge ? continue_merge(step, *peer, *state.incoming, *state.merge)
                                  : begin(step, *peer, *state.incoming);
  if (done) return;
  // A complete copy replaces a value that is too large to be loaded, which a merge cannot.
  const bool can_avoid = done.error().code == ErrorCode::limit_exceeded && peer->policy.trusted &&
                         state.merge && !state.merge->join->is_complete();
  can_avoid ? copies::request_complete(step) : fail(step, *peer, done.error());
}

}  // namespace rejoin::node::adoption
