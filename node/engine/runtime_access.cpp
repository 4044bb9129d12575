// Reads, transactions and loads, which run on the caller's thread under the lock of their space.
#include <utility>

#include "engine/node_stopped.h"
#include "engine/runtime.h"
#include "engine/spaces/space_use.h"
#include "host/hosting.h"
#include "rejoin/crdt/expiry.h"

namespace rejoin::node {
namespace {

bool is_behind_time(const Document& document) {
  const std::optional<WallTime> next = next_expiry(document);
  return next && *next <= WallTime(std::chrono::milliseconds(time_now().wall_millis));
}

// Installs what `prefetch` has read, and then what is cached. Returns false if the rest is on the
// disk, and `prefetch` has requested it.
Result<bool> load_cached(const Document& document, std::span<const Path> paths, Prefetch& prefetch,
                         int& round) {
  do {
    if (round > 0) {
      REJOIN_TRY_ASSIGN(const bool needs_more, prefetch.install(document));
      if (!needs_more || round == Prefetch::rounds_max) return true;
    }
    ++round;
    prefetch = {};
    for (const Path& path : paths) prefetch.add(document, path);
  } while (prefetch.read_cached());
  return false;
}

}  // namespace

// ---- Leases ----

// The pin keeps the lease from ending before the caller has used it.
Result<SpacePin> Runtime::renew_lease(const std::string& space, Core::Access access) {
  const bool is_write = access == Core::Access::write;
  const bool is_dormant = !core_.spaces().find(space) && !core_.ask(&Core::note_use, space);
  if (is_dormant && NoDiskWaits::is_active()) {
    return NoDiskWaits::refuse();
  }
  SpacePin awake;
  if (is_dormant && is_write && !core_.is_closing()) {
    REJOIN_TRY_ASSIGN(awake, wake_to_write(space));
  } else if (is_dormant) {
    awake = core_.wake_ahead(space);
  }
  const auto core = core_.move(space);
  if (is_write && core.is_closing()) return node_stopped();
  REJOIN_TRY(core.wake(space));
  const bool has_resumed = !core.is_closing() && core->collect(space, time_now());
  if (!core->is_awake(space)) {
    if (has_resumed) core.publish(true);
    return space_not_open(*core, space);
  }
  awake = core->pin(space);
  const Status lent = core->lend(space, access, time_now());
  core.is_closing() ? core->trim_cache() : core.publish(has_resumed);
  if (!lent) return lent.error();
  return awake;
}

// ---- Transactions ----

// Returns whether the memory has room.
Result<bool> Runtime::admit_write(const std::string& space) {
  if (options_.memory_max == 0 && !readiness_.may_refuse_writes()) return true;
  const auto core = core_.move();
  if (core.is_closing()) return node_stopped();
  if (!core->has_space(space)) return space_not_open(*core, space);
  REJOIN_TRY(check_readiness(core, space));
  return memory_.check_room(*core).ok();
}

Result<Committed> Runtime::transact(const std::string& space, const std::string& author,
                                    const std::string& note, const Write& write, Publish when,
                                    bool* is_owner) {
  if (is_system_space(space)) return transact_in_core(space, author, note, write, is_owner);
  if (just_started_.load(std::memory_order_relaxed)) wait_for_own_id(space);
  REJOIN_TRY_ASSIGN(const bool has_room, admit_write(space));
  // It may only remove.
  if (!has_room) return transact_in_core(space, author, note, write, is_owner);
  for (SpacePin renewed;;) {
    if (SpaceTable::Entry lent = core_.spaces().find(space)) {
      SharedSpace& shared = *lent;
      SpaceUse use(core_, std::move(lent), SpaceUse::Mode::exclusive);
      if (!use) return NoDiskWaits::refuse();
      if (core_.is_closing()) return node_stopped();
      const Now now = time_now();
      if (Lease& lease = use.lease(); lease.permits_writes(now)) {
        lease.note_use();
        if (is_owner != nullptr) *is_owner = lease.is_owner();
        // Entries expire before the transaction begins, and that cannot be repeated.
        if (NoDiskWaits::is_active() && shared.has_evicted() && is_behind_time(*lease.document())) {
          return NoDiskWaits::refuse();
        }
        if (when == Publish::now) {
          use.submit(shared.is_streaming(now.monotonic) ? SpaceUse::Submit::soon
                                                        : SpaceUse::Submit::now);
        }
        const HeldResource lock(&core_);
        const CacheLookups::Lookup lookup(cache_lookups_, lease.cache());
        const auto commit = [&](const std::string& by, const std::string& why,
                                const Write& change) {
          return lease.transact(by, why, change, now);
        };
        return commit_checked({space, lease.document(), shared.is_durable(), {}, now}, author, note,
                              write, std::cref(commit));
      }
    }
    REJOIN_TRY_ASSIGN(renewed, renew_lease(space, Core::Access::write));
  }
}

Result<Committed> Runtime::transact_in_core(const std::string& space, const std::string& author,
                                            const std::string& note, const Write& write,
                                            bool* is_owner) {
  if (just_started_.load(std::memory_order_relaxed)) wait_for_own_id(space);
  SpacePin awake;
  if (!core_.ask(&Core::note_use, space) && !core_.is_closing()) {
    REJOIN_TRY_ASSIGN(awake, wake_to_write(space));
  }
  const auto core = core_.move(space);
  if (core.is_closing()) return node_stopped();
  const std::optional<SpaceOptions> options = core->space_options(space);
  if (!options) return space_not_open(*core, space);
  if (is_owner != nullptr) {
    REJOIN_TRY(core.wake(space));
    const std::optional<Status> owned = core->owns(space);
    *is_owner = owned && owned->ok();
  }
  auto committed = commit_for_caller(core, space, author, note, write);
  if (committed && committed->event) core.publish(leaves_at_once(*options));
  return committed;
}

// ---- Reads ----

Status Runtime::read(const std::string& space, const std::function<void(const Document&)>& look) {
  const auto show = [&](const Document& document, const CellCache* cache) {
    const HeldResource lock(&core_);
    const ViewScope views(document.root());
    const CacheLookups::Lookup lookup(cache_lookups_, cache);
    if (is_driven()) driver_->begin_access();
    look(document);
    if (is_driven()) driver_->only_read(space, document, {});
  };
  if (is_system_space(space)) {
    const auto core = core_.move();
    if (!core->is_awake(space)) return space_not_open(*core, space);
    return catch_load_error([&] { show(core->document(space), core->cache()); });
  }
  SpacePin renewed;
  for (auto mode = SpaceUse::Mode::shared;;) {
    if (SpaceTable::Entry lent = core_.spaces().find(space)) {
      SpaceUse use(core_, std::move(lent), mode);
      if (!use) return NoDiskWaits::refuse();
      Lease& lease = use.lease();
      bool is_current = lease.permits_reads();
      // What has expired is not shown, however late the network thread wakes.
      if (is_current && is_behind_time(*lease.document())) {
        if (std::exchange(mode, SpaceUse::Mode::exclusive) == SpaceUse::Mode::shared) continue;
        if (NoDiskWaits::is_active() && has_evicted(*lease.document()))
          return NoDiskWaits::refuse();
        use.submit(SpaceUse::Submit::now);
        is_current = lease.set_time(time_now());
      }
      if (is_current) {
        lease.note_use();
        if (mode == SpaceUse::Mode::exclusive) lease.begin_read();
        return catch_load_error([&] { show(*lease.document(), lease.cache()); });
      }
    }
    REJOIN_TRY_ASSIGN(renewed, renew_lease(space, Core::Access::read));
  }
}

Clock Runtime::clock_of(const std::string& space) const {
  if (const SpaceTable::Entry lent = core_.spaces().find(space)) return lent->clock();
  const auto core = core_.read(space);
  return core->is_awake(space) ? core->document(space).clock()
                               : core->status(space, time_now()).clock;
}

// ---- Loading ahead ----

bool Runtime::may_load(const std::string& space) const {
  if (const SpaceTable::Entry lent = core_.spaces().find(space)) return lent->has_evicted();
  const auto core = core_.read(space);
  return core->is_awake(space) ? has_evicted(core->document(space)) : core->has_space(space);
}

Status Runtime::load(const std::string& space, std::span<const Path> paths, bool may_wait) {
  if (is_system_space(space)) return {};
  std::optional<NoDiskWaits> no_waits;
  if (!may_wait) no_waits.emplace();
  Prefetch prefetch;
  SpacePin renewed;
  for (int round = 0; !core_.is_closing();) {
    bool has_lease = false;
    if (SpaceTable::Entry lent = core_.spaces().find(space)) {
      const SpaceUse use(core_, std::move(lent), SpaceUse::Mode::exclusive);
      if (!use) return NoDiskWaits::refuse();
      Lease& lease = use.lease();
      has_lease = lease.permits_reads();
      if (has_lease) {
        lease.note_use();
        lease.begin_read();
        const CacheLookups::Lookup lookup(cache_lookups_, lease.cache(),
                                          CacheLookups::Count::misses_only);
        REJOIN_TRY_ASSIGN(const bool is_done,
                          load_cached(*lease.document(), paths, prefetch, round));
        if (is_done) return {};
      }
    }
    if (has_lease) {
      if (!may_wait) return not_cached();
      prefetch.read();
      continue;
    }
    Result<SpacePin> awake = renew_lease(space, Core::Access::read);
    if (!awake) return core_.ask(&Core::has_space, space) ? Status(awake.error()) : Status();
    renewed = *std::move(awake);
  }
  return {};
}

}  // namespace rejoin::node
