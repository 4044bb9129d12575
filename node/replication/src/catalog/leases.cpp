#include "catalog/leases.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "catalog/deferred_checkpoint.h"
#include "host/paging.h"
#include "rejoin/crdt/clock_doubt.h"
#include "replica/expiry.h"
#include "replica/persistence.h"

namespace rejoin::node {

namespace {

// A lease may be ahead of the core by this fraction of the log's queue, and of the cache.
constexpr std::size_t leases_per_limit = 64;
constexpr std::size_t lease_commit_bytes_max = 256U << 10;

bool is_same_doubt(const ClockDoubt& a, const ClockDoubt& b, std::chrono::milliseconds tolerance) {
  const auto is_near = [&](auto x, auto y) { return std::chrono::abs(x - y) <= tolerance; };
  const bool is_equally_behind =
      a.behind && b.behind ? is_near(*a.behind, *b.behind) : !a.behind && !b.behind;
  return is_equally_behind && is_near(a.ahead, b.ahead) && is_near(a.steady_since, b.steady_since);
}

}  // namespace

// ---- Lending ----

void Leases::lend_with(Core::Lender lender) {
  lender_ = std::move(lender);
  context().lends_spaces = true;
}

const std::shared_ptr<Lease>& Leases::lend(OpenSpace& space) {
  Replica& replica = space.replica;
  REJOIN_ASSERT(replica.kind == Replica::Kind::user);
  if (space.loan) return space.loan->lease;
  has_lent_ = true;
  taken_.push_back(replica.id);
  space.loan = std::make_unique<Loan>(Loan{std::make_shared<Lease>(), nullptr});
  Lease& lease = *space.loan->lease;
  lease.space_ = replica.name;
  lease.is_durable_ = replica.durable;
  lease.document_ = &replica.document();
  lease.is_paging_ = context().paged.cache != nullptr;
  lease.is_used_ = &space.use.is_recent;
  space.loan->lock = lender_(space.loan->lease);
  replica.lent.take = [this, &space](Replica::Urgency urgency) { return take(space, urgency); };
  return space.loan->lease;
}

void Leases::release_all() {
  if (!has_lent_) return;
  review_terms();
  for (const SpaceId id : taken_) {
    OpenSpace* space = catalog_.find(id);
    if (space == nullptr) continue;
    renew(*space);
    space->loan->lock->unlock();
  }
  taken_.clear();
}

std::function<void()> Leases::lend_for_checkpoint(OpenSpace& space, std::function<void()> encoder) {
  Lease& lease = *lend(space);
  review_terms();
  renew(space);
  std::erase(taken_, space.replica.id);
  space.loan->has_overdue_checkpoint = false;
  const auto checkpoint =
      std::make_shared<DeferredCheckpoint>([cache = lease.cache_, encoder = std::move(encoder)] {
        ReadGate* const gate = std::exchange(cache->gate, nullptr);  // the readers are waiting
        encoder();
        cache->gate = gate;
      });
  lease.checkpoint_ = checkpoint;
  space.loan->lock->unlock();
  return [checkpoint] { checkpoint->encode(); };
}

void Leases::renew(OpenSpace& space) {
  Replica& replica = space.replica;
  Document& document = replica.document();
  Loan& loan = *space.loan;
  Lease& lease = *loan.lease;
  lease.terms_ = terms_;
  lease.is_writable_ = driver_.ask(space, commits::is_prepared);
  lease.is_owner_ = driver_.is_owned(space);
  lease.clock_ = context().clock;
  set_clock_doubt(document, view_.time.doubt());
  if (is_paged(document)) {
    const CellCache& shared = *context().paged.cache;
    *lease.cache_ = shared;
    lease.cache_->loads = lease.cache_->evictions = 0;
    lease.cache_->gate = loan.lock->gate();
    lease.cached_before_ = shared.bytes;
    lease.partial_before_ = shared.partial_maps;
    count_in(document, lease.cache_);
  }
  loan.has_overdue_checkpoint =
      replica.durable && driver_.ask(space, persistence::is_checkpoint_overdue);
  replica.digest();
  replica.describe(replica.lent.state);
  replica.lent.is_out = true;
}

// ---- Terms ----

Lease::Terms::Versions Leases::versions() const {
  return {.keys = context().keys_version,
          .ownership = driver_.ownership_version(),
          .is_log_full = view_.log.is_full(0, 0)};
}

void Leases::review_terms() {
  constexpr ClockBase tolerance = Lease::Terms::clock_tolerance / 2;
  const Lease::Terms::Versions present = versions();
  const ClockBase clock = base_of(context().now);
  const ClockDoubt doubt = view_.time.doubt();
  if (terms_ && terms_->versions == present && std::abs(clock - terms_->clock) <= tolerance &&
      is_same_doubt(terms_->doubt, doubt, std::chrono::milliseconds(tolerance))) {
    return;
  }
  if (terms_) terms_->is_current = false;
  const CellCache* cache = context().paged.cache.get();
  const auto terms = std::make_shared<Lease::Terms>();
  terms->versions = present;
  terms->clock = clock;
  terms->doubt = doubt;
  terms->commit_bytes_max =
      std::min(lease_commit_bytes_max, options().persist_queue_bytes_max / leases_per_limit);
  terms->loaded_bytes_max = cache != nullptr ? cache->bytes_max / leases_per_limit : 0;
  terms_ = terms;
}

// ---- Taking back ----

bool Leases::take(OpenSpace& space, Replica::Urgency urgency) {
  Loan& loan = *space.loan;
  const bool is_awaited = urgency == Replica::Urgency::soon;
  const std::shared_ptr<DeferredCheckpoint>& checkpoint = loan.lease->checkpoint_;
  if (urgency == Replica::Urgency::now) {
    loan.lock->lock();
  } else if ((checkpoint && !checkpoint->is_encoded()) || !loan.lock->try_lock(is_awaited)) {
    loan.has_deferred_work |= is_awaited;
    return false;
  }
  loan.lease->prepare();
  loan.lease->checkpoint_.reset();
  space.replica.lent.is_out = false;
  taken_.push_back(space.replica.id);
  if (Document& document = space.replica.document(); is_paged(document)) {
    const Lease& lease = *loan.lease;
    CellCache& shared = *context().paged.cache;
    shared.bytes += lease.cache_->bytes - lease.cached_before_;
    shared.partial_maps += lease.cache_->partial_maps - lease.partial_before_;
    shared.loads += lease.cache_->loads;
    shared.evictions += lease.cache_->evictions;
    count_in(document, context().paged.cache);
  }
  if (std::optional<Clock> written = std::exchange(loan.written, std::nullopt))
    driver_.run(space, persistence::end_batch, *std::move(written));
  if (loan.lease->has_changes()) record(space);
  return true;
}

void Leases::record(OpenSpace& space) {
  Lease& lease = *space.loan->lease;
  driver_.run(space, [&](Step& step) {
    if (std::exchange(lease.has_expired_, false)) expiry::on_expired(step);
    for (Lease::Commit& commit : lease.commits_) {
      context().clock.restore(commit.event->time());
      commits::record_written(step, {std::move(commit.event), commit.retired});
    }
  });
  lease.commits_.clear();
  lease.commit_bytes_ = 0;
}

// ---- Deferring ----

// Beyond the limit, the core waits for the space. The message then overtakes the deferred ones.
bool Leases::defer(OpenSpace& space, const Peer& from, transport::Body& body, std::size_t bytes) {
  if (!space.loan) return false;
  Loan& loan = *space.loan;
  if (space.replica.take_or_defer() && loan.messages.empty()) return false;
  const std::size_t kept = loan.message_bytes + space.replica.waiting.bytes();
  if (kept + bytes > options().waiting_bytes_max) return false;
  loan.message_bytes += bytes + sizeof(DeferredMessage);
  loan.messages.push_back({from.slot, from.epoch, std::move(body)});
  return true;
}

bool Leases::is_as_summarized(OpenSpace& space, const Peer& peer) {
  if (!space.loan) return true;
  Replica& replica = space.replica;
  if (replica.take_or_defer() || space.is_summary_stale) return !space.is_summary_stale;
  transport::Body digest = transport::Digests{{{replica.name, replica.digest(), replica.hash()}}};
  defer(space, peer, digest, 0);
  return false;
}

}  // namespace rejoin::node
