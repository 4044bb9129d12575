// Commands that write to a space, and wait until a write is safe.
#include "config/history_bounds.h"
#include "server/commands/command.h"
#include "server/commands/commit.h"
#include "server/commands/coordinated_write.h"
#include "server/state/space_wait.h"

namespace rejoin::node {

using nlohmann::json;

namespace {

// Without its clock.
WaitCondition safety_of(const json& wait) {
  static const Shape shape = named_shape("safety");
  const Fields fields(wait, shape, {"wait"});
  if (wait.size() > 1)
    refuse(ErrorCode::invalid_argument, "wait: give only one of durable, peers and peer");
  if (fields.has("peer"))
    return {.kind = WaitCondition::Kind::on_peer, .peer = fields.text("peer")};
  if (fields.has("peers")) {
    if (fields.integer("peers") < 0)
      refuse(ErrorCode::invalid_argument, "wait: peers must not be negative");
    return {.kind = WaitCondition::Kind::on_peers, .count = fields.position("peers")};
  }
  if (!fields.has("durable"))
    refuse(ErrorCode::invalid_argument, "wait: give one of durable, peers and peer");
  return {fields.boolean("durable") ? WaitCondition::Kind::durable : WaitCondition::Kind::applied};
}

Clock clock_of_dot(const json& dot) {
  static const Shape shape = named_shape("dot");
  const Fields fields(dot, shape, {"dot"});
  const auto replica = ReplicaId::parse(fields.text("replica"));
  if (!replica || fields.integer("sequence") <= 0) {
    refuse(ErrorCode::invalid_argument, "\"dot\" is not valid; pass the dot that a write returned");
  }
  Clock clock;
  clock.set(*replica, fields.position("sequence"));
  return clock;
}

HistoryPolicy history_policy_of(const Fields& fields) {
  if (fields.text("history") != "window") return fields.text("history") == "full";
  const auto days = fields.optional<std::int64_t>("history_days").value_or(0);
  const auto bytes = fields.optional<std::int64_t>("history_bytes").value_or(0);
  if (days < 0 || days > history_days_max || (bytes == 0 ? days == 0 : bytes < history_bytes_min)) {
    refuse(ErrorCode::invalid_argument,
           "a history window requires history_days (1 to " + std::to_string(history_days_max) +
               "), history_bytes (at least " + std::to_string(history_bytes_min) + "), or both");
  }
  return HistoryPolicy::window(std::chrono::days(days), static_cast<std::uint64_t>(bytes));
}

json open_space(Request& request) {
  const Fields& fields = request.fields;
  for (const char* bound : {"history_days", "history_bytes"}) {
    if (fields.has(bound) && fields.any("history") != "window")
      fields.fail(bound, "applies only to a history window");
  }
  SpaceOptions options{fields.boolean("durable")};
  if (fields.has("history")) options.history = history_policy_of(fields);
  require(request.node().open_space(fields.text("space"), options));
  return {};
}

GuardedWrite requested_write(const Fields& fields) {
  GuardedWrite write{fields.any("ops")};
  if (fields.has("if")) write.conditions = &fields.any("if");
  if (fields.has("once")) write.call = call_of(fields.any("once"));
  if ((write.conditions != nullptr || write.call) && fields.boolean("defaults")) {
    refuse(ErrorCode::invalid_argument,
           "defaults cannot be combined with \"if\" or \"once\": they are already idempotent");
  }
  return write;
}

Response outcome_of(const GuardedWrite& write, RequestedCommit& commit, const Receipt& receipt) {
  if (!write.unmet) return commit.respond(receipt);
  json response;
  response["error"] = error_json(
      make_error(ErrorCode::busy, "a condition does not hold; nothing was written", *write.unmet));
  response["error"]["code"] = "conflict";
  return response;
}

void add_results(Request& request, GuardedWrite& write, const Receipt& receipt, json& response) {
  for (OperationResult& result : write.done.results)
    response["results"].push_back(std::move(result.value));
  if (write.is_repeated) {
    request.commit = {write.done.event, receipt.token().to_string()};
    response["repeated"] = true;
  }
}

// Every temporary enlarges the coroutine's frame, and glibc caches allocations of up to 1 KiB.
Response apply_request(Request& request) {
  GuardedWrite write = requested_write(request.fields);
  RequestedCommit commit(request);
  if (request.fields.has("after")) co_await request.wait_for_after();

  CoordinatedWrite coordinated(request, commit.options(), write);
  Result<Receipt> receipt = co_await coordinated.attempt();
  if (!receipt) co_await coordinated.retry(receipt);
  const std::optional<bool> is_exclusive = coordinated.finish();
  request.session.server.flush_after_turn(request.session.connection, request.space());
  json response = co_await outcome_of(write, commit, *receipt);
  if (is_exclusive) response["exclusive"] = *is_exclusive;
  add_results(request, write, *receipt, response);
  co_return response;
}

Response wait_for_receipt(Request& request) {
  WaitCondition safe = safety_of(request.fields.any("wait"));
  safe.clock = request.fields.has_first_of("dot", "token") ? clock_of_dot(request.fields.any("dot"))
                                                           : request.token_in("token").clock();
  const Status outcome = co_await request.session.wait(request.space(), safe, request.deadline);
  require(outcome);
  co_return json();
}

Response erase_path(Request& request) {
  const Path path = request.fields.path();
  RequestedCommit commit(request);
  const Space::Erase erased = require(request.space().erase(path, commit.options()));
  json response = co_await commit.respond(erased.receipt);
  response["erasure"] = erased.id;
  co_return response;
}

Response remove_in_steps(Request& request) {
  RequestedCommit commit(request);
  const auto receipt = std::make_shared<Receipt>();
  SlowJobs::Work work = [space = request.space(), path = request.place(),
                         options = commit.options(),
                         receipt](std::chrono::milliseconds time_left) mutable -> Status {
    Result<Receipt> removed = space.remove_in_steps(path, options, time_left);
    if (!removed) return removed.error();
    *receipt = *std::move(removed);
    return {};
  };
  ClientSession& session = request.session;
  const Status outcome = co_await session.run_slow_job(request.deadline, std::move(work));
  require(outcome);
  co_return co_await commit.respond(*receipt);
}

json list_erasures(Request& request) {
  json all = json::array();
  for (const Erasure& one : request.space().erasures()) {
    all.push_back({{"erasure", one.id},
                   {"time_ms", one.time_millis},
                   {"author", one.author},
                   {"note", one.note},
                   {"done_ms", one.done},
                   {"open", one.open},
                   {"lost", one.lost}});
  }
  return {{"erasures", std::move(all)}};
}

}  // namespace

RequestedCommit::RequestedCommit(Request& request)
    : request_(request), options_{request.fields.text("author"), request.fields.text("note")} {
  if (request.fields.has("wait")) {
    safety_ = safety_of(request.fields.any("wait"));
  } else if (request.session.server.is_durable_by_default()) {
    safety_.kind = WaitCondition::Kind::durable;
  }
}

Response RequestedCommit::respond(const Receipt& receipt) {
  request_.commit = {receipt.dot(), receipt.token().to_string()};
  if (safety_.kind == WaitCondition::Kind::applied) return json();
  safety_.clock = receipt.writes();
  if (safety_.kind != WaitCondition::Kind::durable) return wait_for_peers();
  hold_until_durable();
  return json();
}

Response RequestedCommit::wait_for_peers() {
  json response;
  ClientSession& session = request_.session;
  co_await finish_turn(session.connection);
  const Status safe = co_await session.wait(request_.space(), safety_, request_.deadline);
  if (safe) {
    hold_until_durable();  // their number can be 0, and they can have a write before its fsync
  } else {
    response["error"] = error_json(safe.error());
  }
  co_return response;
}

void RequestedCommit::hold_until_durable() {
  request_.unsynced.emplace(
      UnsyncedWrites{request_.space(), std::move(safety_.clock), request_.deadline});
}

std::vector<Command> write_commands() {
  using namespace declared;
  return {
      {"open", Needs::operate, "Open a space if it is not already open",
       "space: text, durable: boolean = true, history?: 'none' | 'window' | 'full', history_days?: "
       "integer, history_bytes?: integer",
       "", blocking<open_space>},
      {"apply", Needs::write, "Commit operations atomically, as one event",
       "space: text, ops: operations, if?: conditions, once?: call, after?: token, defaults: "
       "boolean = false, exclusive?: 'preferred' | 'required' | 'local', " +
           commit,
       committed + "results?: [{value?: json, attempt?: integer, reported?: text, id?: text, "
                   "amount?: integer} | null], repeated?: boolean, exclusive?: boolean",
       apply_request},
      {"wait_receipt", Needs::token, "Wait until a write reaches the requested durability",
       "space: text, dot?: dot, token?: token, wait: safety, " + timeout, "", wait_for_receipt},
      {"erase", Needs::write, "Permanently erase a path's content and history on all members",
       "space: text, path: path, " + commit, committed + "erasure: text", erase_path},
      {"remove_in_steps", Needs::write, "Remove a path of any size, in several commits",
       "space: text, path: path, " + commit, committed, remove_in_steps},
      {"erasures", Needs::read, "List erasure requests and their progress", "space: text",
       "erasures: [{erasure: text, time_ms: integer, author: text, note: text, done_ms: <integer>, "
       "open: [text], lost: <text>}]",
       blocking<list_erasures>},
  };
}

}  // namespace rejoin::node
