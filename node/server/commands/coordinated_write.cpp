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

Task<CoordinatedCommit> commit_coordinated(Request& request, const CommitOptions& options,
                                           GuardedWrite& write) {
  Space& space = request.space();
  const std::optional<Exclusivity> requested = requested_rule(request.fields);
  const Exclusivity rule = requested.value_or(space.exclusivity());
  bool runs_locally = rule == Exclusivity::local;
  write.is_exclusive = requested && rule != Exclusivity::local;
  bool was_owner = false;
  Coordination& needs = write.needs;
  const auto attempt = [&](Transaction& transaction, bool is_owner) -> Status {
    was_owner = is_owner;
    needs.may_run_exclusive = is_owner || runs_locally;
    return write(transaction);
  };
  const auto transact = [&] {
    write.start_over();
    return space.transact_as_owner(options, std::cref(attempt));
  };

  Subscription turn;
  bool is_late = false;
  std::optional<Clock> refused_at;
  for (Deadline rights_by = no_deadline;;) {
    Result<Receipt> receipt = co_await request.session.use_space(transact);
    turn.cancel();
    if (receipt) {
      const bool is_exclusive = was_owner && rule != Exclusivity::local;
      if (needs.is_exclusive && !is_exclusive && rule != Exclusivity::local)
        space.count_nonexclusive(1);
      co_return CoordinatedCommit{*std::move(receipt),
                                  needs.is_exclusive ? std::optional(is_exclusive) : std::nullopt};
    }
    if (!needs.may_run_exclusive && needs.is_exclusive) {
      const Status owned = co_await wait_for_turn(request, turn);
      // Without a path, clients would take `busy` for an overloaded node.
      if (!owned && rule == Exclusivity::required)
        refuse(owned.error().code, owned.error().message, "/");
      runs_locally = !owned;
    } else if (needs.shortage && requested != Exclusivity::local && !is_late) {
      const Deadline patience = steady_now() + request.session.server.options().exclusive.wait;
      rights_by = std::min({rights_by, patience, request.deadline});
      const Coordination::Shortage shortage = *needs.shortage;
      const Status fetched = co_await wait_for_rights(request, shortage, rights_by);
      require(fetched);
      // Without any change, the request itself uses the rights up, as by a transfer.
      const Clock clock = space.token().clock();
      is_late = steady_now() >= rights_by || std::exchange(refused_at, clock) == clock;
    } else {
      require(Status(receipt.error()));
    }
  }
}

}  // namespace rejoin::node
