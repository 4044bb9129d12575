#include "server/state/space_wait.h"

#include <atomic>
#include <cstdint>

namespace rejoin::node {

Task<> finish_turn(Connection& connection) {
  if (!connection.has_after_turn()) co_return {};
  connection.wake();
  co_await connection.next_event(no_deadline);
  co_return {};
}

Task<Status> wait_on_loop(Connection& connection, const Space& space,
                          const WaitCondition& condition, Deadline deadline,
                          std::function<bool()> gives_up) {
  const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(deadline - steady_now());
  if (timeout.count() <= 0) co_return space.wait(condition, {});
  enum class State : std::uint8_t { waiting, holds, stopped };
  std::atomic<State> state = State::waiting;
  const Subscription waiting = space.async_wait(condition, [&](bool holds) {
    state = holds ? State::holds : State::stopped;
    connection.wake();
  });
  while (state == State::waiting && steady_now() < deadline && !gives_up())
    co_await connection.next_event(deadline);
  if (state == State::holds) co_return {};
  if (state == State::stopped) co_return space.wait(condition, {});
  const Status late = space.check(condition);
  if (late) co_return {};
  co_return make_error(ErrorCode::timeout,
                       "after " + std::to_string(timeout.count()) + " ms: " + late.error().message,
                       space.name());
}

}  // namespace rejoin::node
