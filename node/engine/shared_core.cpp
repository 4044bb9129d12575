#include "engine/shared_core.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/node_stopped.h"

namespace rejoin::node {
namespace {

// The caller has its turn, and does not hold the node's lock.
void finish_checkpoint(SharedCore& core, SharedSpace& space) {
  space.enter(false, true);
  space.lease().prepare();
  if (space.leave()) core.collect_later(space.name());
}

}  // namespace

SharedCore::SharedCore(CoreOptions options, Host host)
    : core_(std::move(options), time_now()),
      host_(std::move(host)),
      sends_before_durable_(core_.options().sends_before_durable) {
  core_.lend_with(std::bind_front(&SharedCore::add_lease, this));
}

std::shared_ptr<SpaceLock> SharedCore::add_lease(const std::shared_ptr<Lease>& lease) {
  const auto space = std::make_shared<SharedSpace>(lease, this, is_closing_);
  spaces_.put(space);
  return space;
}

// ---- Locking ----

// Even a question can make the core take spaces, which must then be released.
SharedCore::Reader::Reader(const SharedCore& shared, std::unique_lock<FairSharedMutex> lock)
    : shared_(const_cast<SharedCore*>(&shared)), lock_(std::move(lock)) {}

SharedCore::Reader::~Reader() {
  if (!lock_) return;
  shared_->core_.release_spaces();
  lock_.unlock();
  if (has_published_) shared_->host_.after_publish();
}

std::unique_lock<FairSharedMutex> SharedCore::lock() const {
  if (HeldResource::is_any_held()) require_not_held();
  std::unique_lock guard(mutex_, std::defer_lock);
  lock_or_abort(guard, this);
  return guard;
}

std::unique_lock<FairSharedMutex> SharedCore::wait_for_turn(const SpaceTable::Entry& space) const {
  if (!space) return {};
  require_not_held();
  std::unique_lock turn(space->turns(), std::defer_lock);
  lock_or_abort(turn, this);
  return turn;
}

SharedCore::Reader SharedCore::read() const { return {*this, lock()}; }

SharedCore::Mover SharedCore::move() { return {*this, lock()}; }

SharedCore::Reader SharedCore::read(const std::string& space) const {
  return const_cast<SharedCore*>(this)->move(space);
}

// The turn excludes other callers, but a checkpoint can still keep the core from the space.
SharedCore::Mover SharedCore::move(const std::string& space) {
  for (;;) {
    const SpaceTable::Entry lent = spaces_.find(space);
    const auto turn = wait_for_turn(lent);
    if (Mover core = move(); core->try_take(space)) return core;
    if (lent) finish_checkpoint(*this, *lent);
  }
}

void SharedCore::require_not_held() const {
  REJOIN_REQUIRE(!HeldResource::is_held(this),
                 "the callback passed to transact(), read() or async_wait() called the same node, "
                 "which would deadlock. Use the callback's argument, and call the node before or "
                 "after it.");
}

// ---- Moving ----

SharedCore::Outputs SharedCore::Mover::collect() const {
  Outputs outputs = Outputs::none;
  for (const SpaceTable::Entry& space : shared().spaces_.take_changed()) {
    if (is_closing()) {
      shared().core_.try_take(space->name());
      continue;
    }
    const bool has_resumed = shared().core_.collect(space->name(), time_now());
    // A commit that waits for the disk leaves when it has been written.
    const bool may_send = has_resumed || !space->is_durable() || shared().sends_before_durable_;
    if (may_send) outputs = std::max(outputs, Outputs::messages);
  }
  return outputs;
}

void SharedCore::Mover::publish(Outputs expected) const {
  has_published_ = true;
  const Outputs collected = collect();
  shared().host_.publish(*this, std::max(expected, collected));
}

// A transaction that has not seen the flag ends before its space is taken.
void SharedCore::Mover::close() const {
  Core& core = shared().core_;
  shared().is_closing_ = true;
  for (const std::string& space : core.awake_spaces()) core.collect(space, time_now());
}

Status SharedCore::Mover::wake(const std::string& space) const {
  Core& core = shared().core_;
  if (core.note_use(space) || !core.has_space(space)) return {};
  Status woken = core.wake(space, time_now());
  if (!is_closing()) publish(true);
  return woken;
}

void SharedCore::Mover::forget_lease(const std::string& space) const {
  const SpaceTable::Entry lent = shared().spaces_.find(space);
  if (lent && lent->lease().document() == nullptr) shared().spaces_.erase(space);
}

Result<SharedCore::Reader> SharedCore::read_awake(const std::string& space) {
  if (Reader core = read(); core->note_use(space)) return core;
  REJOIN_TRY_ASSIGN(const SpacePin awake, pin(space));
  return read();
}

Result<std::vector<std::string>> SharedCore::run_stability_round(const std::string& space,
                                                                 std::chrono::microseconds since) {
  REJOIN_TRY_ASSIGN(const SpacePin awake, pin(space));
  const Mover core = move(space);
  if (core.is_closing()) return node_stopped(space);
  auto awaited = core->run_stability_round(space, since, time_now());
  core.publish(true);
  return awaited;
}

Result<SpacePin> SharedCore::pin(const std::string& space) {
  if (SpacePin awake = wake_ahead(space)) return awake;
  const Mover core = move();
  REJOIN_TRY(core.wake(space));
  return core->pin(space);
}

SpacePin SharedCore::wake_ahead(const std::string& space) {
  std::optional<Load> load;
  {
    const Mover core = move();
    load = core->begin_wake(space);
    if (!load) return core->pin(space);
  }
  {
    const NoDiskWaits::Suspension may_wait;
    load->read_dormant();
  }
  const Mover core = move();
  core->loaded(*std::move(load), time_now());
  SpacePin awake = core->pin(space);
  if (!core.is_closing()) core.publish(true);
  return awake;
}

// ---- Collecting ----

void SharedCore::collect_now() {
  std::unique_lock guard(mutex_, std::try_to_lock);
  if (!guard) return host_.wake();
  const Mover core(*this, std::move(guard));
  if (!core.is_closing()) core.publish(false);
}

void SharedCore::collect_soon() {
  if (stream_ != Stream::flowing && stream_.exchange(Stream::flowing) == Stream::idle) host_.wake();
}

void SharedCore::collect_later(const std::string& space) {
  const SpaceTable::Entry lent = spaces_.find(space);
  if (!lent) return;
  spaces_.note_changed(lent);
  host_.wake();
}

bool SharedCore::is_polling() {
  if (stream_ == Stream::idle) return false;
  if (stream_.exchange(Stream::polled) == Stream::flowing) return true;
  Stream expected = Stream::polled;
  return !stream_.compare_exchange_strong(expected, Stream::idle);
}

}  // namespace rejoin::node
