#include "server/commands/coordinated_write.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <memory>
#include <utility>

namespace rejoin::node {
namespace {

// Keeps the ownership here until `turn` is cancelled.
Task<Status> wait_for_turn(Request& request, Subscription& turn) {
  struct Answer {
    Status status;
    std::atomic<bool> is_set = false;
  };
  ClientSession& session = request.session;
  co_await session.held.release();
  const auto answer = std::make_shared<Answer>();
  turn = request.space().request_ownership([answer, &session](Status status) {
    answer->status = std::move(status);
    answer->is_set = true;
    session.connection.wake();
  });
  while (!answer->is_set && steady_now() < request.deadline && !session.is_abandoned())
    co_await session.connection.next_event(request.deadline);
  if (answer->is_set) co_return answer->status;
  if (session.is_abandoned()) refuse(ErrorCode::timeout, "the client has stopped waiting");
  co_return make_error(ErrorCode::busy, "this node has not obtained the ownership of '" +
                                            request.space().name() + "' within timeout_ms");
}

Task<Status> wait_for_rights(Request& request, const Coordination::Shortage& shortage,
                             Deadline deadline) {
  ClientSession& session = request.session;
  Space& space = request.space();
  const RightsFetch fetch =
      space.rights_fetch(shortage.counter, shortage.amount,
                         std::chrono::ceil<std::chrono::milliseconds>(deadline - steady_now()));
  for (auto pause = rights_fetch_interval; !session.is_abandoned();) {
    WaitCondition changed{WaitCondition::Kind::durable_beyond};
    space.read([&](const Document& document) { changed.clock = document.clock_with_retired(); });
    if (const std::optional<Status> outcome = fetch()) co_return *outcome;
    const Status waited = co_await session.wait(space, changed, steady_now() + pause);
    pause = std::min(2 * pause, 10 * rights_fetch_interval);
    if (!waited && waited.error().code != ErrorCode::timeout) co_return waited;
  }
  co_return make_error(ErrorCode::timeout, "the client has stopped waiting");
}

std::optional<Exclusivity> requested_rule(const Fields& fields) {
  constexpr std::array as_declared{Exclusivity::preferred, Exclusivity::required,
                                   Exclusivity::local};
  if (!fields.has("exclusive")) return std::nullopt;
  return as_declared.at(fields.choice("exclusive"));
}

}  // namespace

CoordinatedWrite::CoordinatedWrite(Request& request, const CommitOptions& options,
                                   GuardedWrite& write)
    : request_(request),
      options_(options),
      write_(write),
      writes_defaults_(request.fields.boolean("defaults")),
      requested_(writes_defaults_ ? std::nullopt : requested_rule(request.fields)),
      rule_(requested_.value_or(request.space().exclusivity())),
      runs_locally_(rule_ == Exclusivity::local) {
  write.is_exclusive = requested_ && !runs_locally_;
}

Task<Result<Receipt>> CoordinatedWrite::attempt() {
  return request_.session.use_space([this]() -> Result<Receipt> {
    write_.start_over();
    if (writes_defaults_) return require(request_.space().write_defaults(std::ref(write_)));
    return request_.space().transact_as_owner(
        options_, [this](Transaction& transaction, bool is_owner) -> Status {
          was_owner_ = is_owner;
          write_.needs.may_run_exclusive = is_owner || runs_locally_;
          return write_(transaction);
        });
  });
}

Task<> CoordinatedWrite::retry(Result<Receipt>& outcome) {
  while (!outcome) {
    co_await wait(outcome.error());
    outcome = co_await attempt();
  }
  co_return {};
}

Task<> CoordinatedWrite::wait(const Error& failure) {
  turn_.cancel();
  const Coordination& needs = write_.needs;
  if (!needs.may_run_exclusive && needs.is_exclusive) {
    const Status owned = co_await wait_for_turn(request_, turn_);
    // Without a path, clients would take `busy` for an overloaded node.
    if (!owned && rule_ == Exclusivity::required)
      refuse(owned.error().code, owned.error().message, "/");
    runs_locally_ = !owned;
  } else if (needs.shortage && requested_ != Exclusivity::local && !is_late_) {
    const Deadline patience = steady_now() + request_.session.server.options().exclusive.wait;
    rights_by_ = std::min({rights_by_, patience, request_.deadline});
    const Coordination::Shortage shortage = *needs.shortage;
    const Status fetched = co_await wait_for_rights(request_, shortage, rights_by_);
    require(fetched);
    // Without any change, the request itself uses the rights up, as by a transfer.
    const Clock clock = request_.space().token().clock();
    is_late_ = steady_now() >= rights_by_ || std::exchange(refused_at_, clock) == clock;
  } else {
    require(Status(failure));
  }
  co_return {};
}

std::optional<bool> CoordinatedWrite::finish() {
  turn_.cancel();
  if (writes_defaults_ || !write_.needs.is_exclusive) return std::nullopt;
  if (rule_ == Exclusivity::local) return false;
  if (!was_owner_) request_.space().count_nonexclusive(1);
  return was_owner_;
}

}  // namespace rejoin::node
