// Exclusive writes: waits for the ownership of a space (docs/internals/ownership.md).
#include <algorithm>
#include <memory>
#include <utility>

#include "engine/node_stopped.h"
#include "engine/runtime.h"
#include "rejoin/node/space.h"

namespace rejoin::node {

Result<Runtime::Cancel> Runtime::want_ownership(const std::string& space) {
  const auto core = core_.move(space);
  if (core.is_closing()) return node_stopped();
  REJOIN_TRY(core.wake(space));
  REJOIN_TRY_ASSIGN(SpacePin pin, core->want_ownership(space, time_now()));
  core.publish(true);
  // The hand-over joins the batch of the writes that have waited.
  return cancellation([space, turn = std::make_shared<SpacePin>(std::move(pin))](Runtime& self) {
    const auto ending = self.core_.move(space);
    turn->reset();
    if (ending.is_closing()) return;
    ending->end_turn(space, time_now());
    ending.publish(true);
  });
}

Runtime::Cancel Runtime::request_ownership(const std::string& space,
                                           std::function<void(Status)> done) {
  Result<Cancel> end_turn = want_ownership(space);
  if (!end_turn) {
    done(end_turn.error());
    return nullptr;
  }
  const auto answer = std::make_shared<std::optional<Status>>();
  const std::uint64_t id = add_wait(
      space, [space, answer](const Core& core) { return (*answer = core.owns(space)).has_value(); },
      [answer, done = std::move(done)](bool /*holds*/) { done(answer->value_or(node_stopped())); });
  return cancellation([space, id, end_turn = *std::move(end_turn)](Runtime& self) {
    self.waits_.remove(space, id);
    end_turn();
  });
}

Status Runtime::wait_for_ownership(const std::string& space) {
  std::optional<Status> answer;
  const auto is_answered = [&](const Core& core) {
    return (answer = core.owns(space)).has_value();
  };
  wait_until(space, is_answered, steady_now() + longest_wait);
  return answer.value_or(node_stopped());
}

Status Runtime::reclaim_ownership(const std::string& space) {
  const auto core = core_.move(space);
  if (core.is_closing()) return node_stopped();
  REJOIN_TRY(core.wake(space));
  const Status reclaimed = core->reclaim_ownership(space, time_now());
  core.publish(true);
  return reclaimed;
}

// ---- Space ----

Exclusivity Space::exclusivity() const {
  const ExclusiveConfig& config = runtime_->options().exclusive;
  const auto is_meant = [&](const std::string& pattern) { return matches(pattern, name_); };
  if (std::ranges::any_of(config.required, is_meant)) return Exclusivity::required;
  return std::ranges::any_of(config.local, is_meant) ? Exclusivity::local : Exclusivity::preferred;
}

Result<Receipt> Space::transact_exclusive(const std::function<Status(Transaction&)>& write,
                                          const CommitOptions& options,
                                          std::optional<Exclusivity> rule) {
  if (!rule) rule = exclusivity();
  if (rule == Exclusivity::local) return transact(options, write);
  Subscription turn;
  for (bool has_turn = false, runs_locally = false;; has_turn = true) {
    bool is_owner = false;
    bool must_wait = false;
    const auto write_if_owner = [&](Transaction& transaction) -> Status {
      must_wait = !is_owner && !runs_locally;
      return must_wait ? make_error(ErrorCode::busy, "") : write(transaction);
    };
    Result<Committed> committed = runtime_->transact(
        name_, options.author, options.note, std::cref(write_if_owner),
        has_turn ? Runtime::Publish::at_flush : Runtime::Publish::now, &is_owner);
    turn.cancel();
    if (!must_wait) {
      if (!committed) return committed.error();
      if (!is_owner) count_nonexclusive(1);
      Receipt receipt = receipt_of(*std::move(committed));
      receipt.is_exclusive_ = is_owner;
      return receipt;
    }
    REJOIN_TRY_ASSIGN(Runtime::Cancel end_turn, runtime_->want_ownership(name_));
    turn = Subscription(std::move(end_turn));
    const Status owned = runtime_->wait_for_ownership(name_);
    if (!owned && rule == Exclusivity::required) return owned.error();
    runs_locally = !owned;
  }
}

Result<Receipt> Space::transact_as_owner(
    const CommitOptions& options, const std::function<Status(Transaction&, bool is_owner)>& write) {
  bool is_owner = false;
  const auto tell_write = [&](Transaction& transaction) { return write(transaction, is_owner); };
  REJOIN_TRY_ASSIGN(Committed committed,
                    runtime_->transact(name_, options.author, options.note, std::cref(tell_write),
                                       Runtime::Publish::at_flush, &is_owner));
  return receipt_of(std::move(committed));
}

Subscription Space::request_ownership(std::function<void(Status)> done) {
  return Subscription(runtime_->request_ownership(name_, std::move(done)));
}

Status Space::reclaim_ownership() { return runtime_->reclaim_ownership(name_); }

void Space::count_nonexclusive(std::size_t writes) {
  runtime_->core().move()->count_nonexclusive(writes);
}

}  // namespace rejoin::node
