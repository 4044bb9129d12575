#include "server/state/request.h"

#include <atomic>

namespace rejoin::node {

using nlohmann::json;

Task<Status> ClientSession::wait(const Space& space, const WaitCondition& condition,
                                 Deadline deadline) const {
  const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(deadline - steady_now());
  if (timeout.count() <= 0) co_return space.wait(condition, {});
  enum class State { waiting, holds, stopped };
  std::atomic<State> state = State::waiting;
  const Subscription waiting = space.async_wait(condition, [&](bool holds) {
    state = holds ? State::holds : State::stopped;
    connection.wake();
  });
  while (state == State::waiting && steady_now() < deadline && !is_abandoned()) {
    if (is_cut_short()) co_return make_error(ErrorCode::closed, stopping_message, space.name());
    co_await connection.next_event(deadline);
  }
  if (state == State::holds) co_return {};
  if (state == State::stopped) co_return space.wait(condition, {});
  const Status late = space.check(condition);
  if (late) co_return {};
  co_return make_error(ErrorCode::timeout,
                       "after " + std::to_string(timeout.count()) + " ms: " + late.error().message,
                       space.name());
}

Task<> ClientSession::sleep_until(Deadline deadline) const {
  while (steady_now() < deadline && !is_abandoned()) co_await connection.next_event(deadline);
  co_return {};
}

Task<> ClientSession::require_filled(const std::string& space) const {
  const FillClient client = caller ? FillClient::remote : FillClient::local;
  FillState state = server.fill_check()(space, client);
  if (state == FillState::serving) co_return {};
  const Deadline deadline = steady_now() + default_timeout;
  const auto holds = [&] {
    if (state == FillState::filling) return client == FillClient::local && steady_now() < deadline;
    return state == FillState::waiting;
  };
  while (holds() && !is_abandoned() && !server.is_draining()) {
    co_await connection.next_event(steady_now() + fill_check_interval);
    state = server.fill_check()(space, client);
  }
  // Without a `where`: clients take `busy` at a path for the result of an operation.
  if (state != FillState::serving) refuse(ErrorCode::busy, filling_message(space));
  co_return {};
}

CausalToken Request::token_in(const char* key) {
  CausalToken token = require(CausalToken::parse(fields.text(key)));
  if (token.space() != space().name()) fields.fail(key, "is a token for another space");
  return token;
}

Task<> Request::wait_for_after() {
  if (!fields.has("after")) co_return {};
  const WaitCondition applied{.clock = token_in("after").clock()};
  const Status outcome = co_await session.wait(space(), applied, deadline);
  require(outcome);
  co_return {};
}

std::size_t Request::limit() const {
  constexpr std::int64_t limit_max = 100'000;
  if (fields.integer("limit") >= 1 && fields.integer("limit") <= limit_max)
    return fields.position("limit");
  refuse(ErrorCode::out_of_range, "\"limit\" must be between 1 and " + std::to_string(limit_max));
}

Path Request::place() {
  const NamedPath named = fields.named_path();
  Path place = named.path();
  if (!named.is_typed())
    space().read([&](const Document& now) { place = named.find(now).value_or(place); });
  return place;
}

json error_json(const Error& error) {
  return {{"code", to_string(error.code)}, {"message", error.message}, {"where", error.where}};
}

json clock_json(const Clock& clock) {
  json object = json::object();
  for (const auto& [replica, sequence] : clock) object[replica.to_string()] = sequence;
  return object;
}

}  // namespace rejoin::node
