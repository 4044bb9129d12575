#include "core/lease.h"

#include <cstdlib>
#include <utility>

#include "catalog/deferred_checkpoint.h"
#include "catalog/lease_terms.h"
#include "host/hosting.h"
#include "rejoin/crdt/expiry.h"
#include "replica/commits.h"

namespace rejoin::node {

namespace {
WallTime wall_time_of(Now now) { return WallTime(std::chrono::milliseconds(now.wall_millis)); }
}  // namespace

void Lease::prepare() const {
  if (checkpoint_) checkpoint_->encode();
}

// Most calls find the flag set, and then leave its cache line shared.
void Lease::note_use() const {
  if (!is_used_->load(std::memory_order_relaxed)) is_used_->store(true, std::memory_order_relaxed);
}

bool Lease::permits_reads() const {
  return document_ != nullptr && cache_->bytes <= cached_before_ + terms_->loaded_bytes_max;
}

bool Lease::permits_writes(Now now) const {
  return permits_reads() && is_writable_ && terms_->is_current &&
         commit_bytes_ <= terms_->commit_bytes_max && knows_clock(now);
}

bool Lease::knows_clock(Now now) const {
  return std::abs(base_of(now) - terms_->clock) <= Terms::clock_tolerance;
}

bool Lease::set_time(Now now) {
  if (!knows_clock(now)) return false;
  has_expired_ |= rejoin::set_time(*document_, wall_time_of(now));
  return true;
}

// The core reports a failure when it repeats the read.
void Lease::read_ahead(const std::function<void(const Document&)>& read) {
  if (document_ == nullptr || !is_paged(*document_)) return;
  begin_read();
  (void)catch_load_error([&] { read(*document_); });
}

Result<Committed> Lease::transact(const std::string& author, const std::string& note,
                                  const std::function<Status(Transaction&)>& write, Now now) {
  REJOIN_ASSERT(document_ != nullptr && is_writable_);
  REJOIN_TRY(commits::check_metadata(space_, author, note));
  begin_read();
  has_expired_ |= rejoin::set_time(*document_, wall_time_of(now));
  Result<commits::Written> written = commits::run_transaction(
      *document_, {clock_.tick(now.wall_millis), author, note},
      [&](Transaction& transaction) { return lend_transaction(transaction, write); });
  if (!written) return std::move(written).error();
  if (written->event) {
    commit_bytes_ += sizeof(Event) + written->event->encoded().size();
    commits_.push_back({written->event, written->retired});
  }
  return Committed{std::move(written->event), document_->clock()};
}

}  // namespace rejoin::node
