#include "server/state/request.h"

#include "server/state/space_wait.h"

namespace rejoin::node {

using nlohmann::json;

Task<Status> ClientSession::wait(const Space& space, const WaitCondition& condition,
                                 Deadline deadline) const {
  if (!held.empty() && !space.check(condition)) co_await held.release();
  const std::function<bool()> gives_up = [this] { return is_abandoned() || is_cut_short(); };
  const Status outcome = co_await wait_on_loop(connection, space, condition, deadline, gives_up);
  if (!outcome && is_cut_short() && steady_now() < deadline)
    co_return make_error(ErrorCode::closed, stopping_message, space.name());
  co_return outcome;
}

Task<> ClientSession::sleep_until(Deadline deadline) const {
  while (steady_now() < deadline && !is_abandoned()) co_await connection.next_event(deadline);
  co_return {};
}

Task<> ClientSession::require_filled(const std::string& space) const {
  const FillClient client = caller ? FillClient::remote : FillClient::local;
  FillState state = server.fill_check()(space, client);
  while (state == FillState::waiting && !is_abandoned() && !server.is_draining()) {
    co_await held.release();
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

void Request::succeed_when_durable(const Space& written) {
  if (session.server.is_durable_by_default())
    unsynced.emplace(UnsyncedWrites{written, written.token().clock(), deadline});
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

json clock_json(const Clock& clock) {
  json object = json::object();
  for (const auto& [replica, sequence] : clock) object[replica.to_string()] = sequence;
  return object;
}

}  // namespace rejoin::node
