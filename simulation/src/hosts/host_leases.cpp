// A host whose application commits through leases, as the threads of a real node do, and sometimes
// stays in a space for long.
#include <memory>
#include <utility>

#include "core/lease.h"
#include "hosts/host.h"

namespace rejoin::simulation {

// Virtual time cannot pass within an input, so lock() succeeds at once.
struct Host::SpaceLock final : node::SpaceLock {
  bool try_lock(bool awaits) override {
    require_no_transaction();
    is_awaited |= is_in_use && awaits;
    return !is_in_use;
  }
  void lock() override {
    require_no_transaction();
    was_waited_for = true;
  }
  void unlock() override {}
  void require_no_transaction() const {
    REJOIN_REQUIRE(!has_transaction, "a transaction has called into the core");
  }

  bool has_transaction = false;
  bool is_in_use = false;
  bool is_awaited = false;
  bool was_waited_for = false;
};

void Host::lend_spaces() {
  core_->lend_with([this](const std::shared_ptr<node::Lease>& lease) {
    std::shared_ptr<SpaceLock>& lock = space_locks_[lease->space()];
    if (!lock) lock = std::make_shared<SpaceLock>();
    return lock;
  });
}

std::shared_ptr<const node::PersistBatch> Host::take_draft() {
  // A use ends if the core waits for it, but not if a check does.
  for (const auto& [space, lock] : space_locks_) lock->was_waited_for = false;
  const node::BatchDraft draft = core_->take_draft();
  for (const auto& [space, lock] : space_locks_) lock->is_in_use &= !lock->was_waited_for;
  for (const node::BatchDraft::Checkpoint& checkpoint : draft.checkpoints) {
    checkpoint.encode();
    core_->collect(checkpoint.space, local_now());
    services_.observer.count("checkpoints in leases", 1);
  }
  return draft.batch;
}

void Host::read_ahead(const node::Load& load) {
  const auto lease = core_->is_awake(load.space) && !paused_
                         ? core_->lend(load.space, node::Core::Access::read, local_now())
                         : make_error(ErrorCode::not_found, "not awake");
  if (!lease) return;
  core_->release_spaces();
  process_ ? process_->read_ahead(load) : (*lease)->read_ahead(load.read_ahead);
  services_.observer.count("reads ahead", 1);
  uncollected_.insert(load.space);
}

void Host::expire_in_lease(const std::string& space) {
  if (!lends() || in_transaction_ || node::is_system_space(space)) return;
  const std::optional<WallTime> next = next_expiry(document(space));
  if (!next || *next > WallTime(std::chrono::milliseconds(local_now().wall_millis))) return;
  const auto lease = core_->lend(space, node::Core::Access::read, local_now());
  core_->release_spaces();
  if (!lease || !(*lease)->set_time(local_now())) return;
  uncollected_.insert(space);
  pump_soon();
}

Result<node::Committed> Host::transact_in_lease(const std::string& space, const std::string& author,
                                                const std::function<Status(Transaction&)>& write) {
  REJOIN_TRY_ASSIGN(const auto lease, core_->lend(space, node::Core::Access::write, local_now()));
  // The times of one node are checked as a sequence, which holds only among recorded commits.
  for (const std::string& other : uncollected_) {
    if (core_->is_awake(other)) (void)core_->document(other);
  }
  (void)core_->lend(space, node::Core::Access::read, local_now());
  limit_loads(false);
  core_->release_spaces();
  if (!lease->permits_writes(local_now()))
    return core_->transact(space, author, {}, write, local_now());  // the log has just filled up
  services_.observer.count("commits in leases", 1);
  uncollected_.insert(space);
  SpaceLock& lock = *space_locks_.at(space);
  lock.has_transaction = true;
  in_transaction_ = lease;
  Result<node::Committed> committed = lease->transact(author, {}, write, local_now());
  in_transaction_.reset();
  lock.has_transaction = false;
  return committed;
}

// The checks assume that a batch has all earlier commits, so those are recorded in any case.
void Host::collect_leases() {
  for (const std::string& space : std::exchange(uncollected_, {})) {
    limit_loads(true);
    if (core_->is_awake(space)) (void)core_->document(space);
    if (core_->collect(space, local_now())) services_.observer.count("deferred inputs", 1);
    limit_loads(false);
  }
}

void Host::release_spaces() {
  constexpr std::uint64_t releases_per_long_use = 16;
  core_->release_spaces();
  for (const auto& [space, lock] : space_locks_) {
    if (lock->is_in_use || lease_random_.below(releases_per_long_use) != 0) continue;
    lock->is_in_use = true;
    const auto micros =
        lease_random_.between(1, static_cast<std::uint64_t>(options_.uses_spaces_for.count()));
    services_.queue.after(Duration(static_cast<std::int64_t>(micros)),
                          [this, space = space, lock = lock, life = life_] {
                            lock->is_in_use = false;
                            if (life != life_ || !std::exchange(lock->is_awaited, false)) return;
                            uncollected_.insert(space);
                            if (!paused_) pump();
                          });
  }
}

}  // namespace rejoin::simulation
