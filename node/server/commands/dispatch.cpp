#include "server/commands/dispatch.h"

#include <algorithm>
#include <array>

#include "host/paging.h"
#include "rejoin/crdt/json.h"
#include "server/commands/authorization.h"
#include "server/commands/places.h"
#include "server/commands/table.h"
#include "server/requests/request_limits.h"

namespace rejoin::node {

namespace {

using nlohmann::json;

const Command& command_of(const json& request) {
  const json& name = member_of(request, "command");
  static const Shape envelope("command: text");
  if (!name.is_string()) (void)Fields(request, envelope, {"request"});  // throws
  if (const Command* command = find_command(name.get_ref<const std::string&>())) return *command;
  std::string all;
  for (const Command& one : command_table()) all.append(all.empty() ? "" : ", ").append(one.name);
  refuse(ErrorCode::invalid_argument,
         "unknown command \"" + name.get<std::string>() + "\"; expected one of " + all);
}

void check_access(ClientSession& session, const Command& command, json& request) {
  if (!session.caller) return;
  session.objection = objection_to(*session.caller, command, request);
  if (session.objection) refuse(ErrorCode::invalid_argument, *session.objection);
  sign(*session.caller, command, request);
}

// The others manage a space, or wait for it.
bool uses_data(const Command& command) {
  return command.needs == Needs::read || command.needs == Needs::write || command.name == "token";
}

// Whether it may run before the pipelined writes in front of it are durable. Other commands can
// take long, or depend on what is on disk.
bool may_precede_fsync(const Command& command) {
  constexpr std::array<std::string_view, 5> names{"apply", "read", "export", "children", "token"};
  return std::ranges::find(names, command.name) != names.end();
}

// Also limits the wait for ClientSession::after, even if the command itself does not wait.
std::chrono::milliseconds timeout_of(const ClientSession& session, const Command& command,
                                     json& request) {
  constexpr std::int64_t day_ms = std::int64_t{24} * 3600 * 1000;
  const json& given = member_of(request, "timeout_ms");
  if (given.is_null()) return default_timeout;
  if (!given.is_number_integer() || given < 0 || given > day_ms) {
    if (command.name == "feed" && !session.after) return {};  // it has a lower limit
    refuse(ErrorCode::invalid_argument,
           "\"timeout_ms\" must be between 0 and " + std::to_string(day_ms));
  }
  const std::chrono::milliseconds timeout(given.get<std::int64_t>());
  if (session.after && command.takes("space") && !command.takes("timeout_ms"))
    request.erase("timeout_ms");
  return timeout;
}

std::optional<Space> space_of(const Command& command, const Request& running) {
  if (!command.takes("space")) return {};
  auto space = running.node().space(running.fields.text("space"));
  if (!space && (command.name == "open" || command.name == "delete_space")) return {};
  return require(std::move(space));
}

Task<> wait_for_session(Request& running, const Clock& seen, json& response) {
  const WaitCondition applied{.clock = seen};
  const Status outcome = co_await running.session.wait(running.space(), applied, running.deadline);
  if (!outcome && outcome.error().code == ErrorCode::timeout) response["behind"] = true;
  require(outcome);
  co_return {};
}

// Reads evicted cells on the thread pool, so that neither the node nor the event loop waits for the
// disk. A command that needs cells that cannot be loaded reports the error itself.
Task<> load_places(const Command& command, const json& request, Request& running) {
  std::vector<Path> paths;
  ClientSession& session = running.session;
  if (!session.is_large) {
    paths = places_to_load(command, request);
    if (paths.empty() || running.space().try_load(paths)) co_return {};
  }
  const auto load = [&] {
    return running.space().load(paths.empty() ? places_to_load(command, request) : paths).ok();
  };
  co_await session.connection.on_pool(load);
  co_return {};
}

}  // namespace

void parse_request(std::string_view text, json& request) {
  constexpr std::size_t nesting_max = 100;  // copying and writing JSON descend level by level
  require(check_request_limits(text));
  const Status parsed = parse_json_into(text, request, nesting_max);
  if (!parsed)
    refuse(ErrorCode::malformed, "the request is " + parsed.error().message, parsed.error().where);
}

Task<Reply> run_request(ClientSession& session, json& request) {
  session.objection.reset();
  session.unsynced.reset();
  Reply reply;
  json& response = reply.fields;
  try {
    const Command& command = command_of(request);
    if (!may_precede_fsync(command)) co_await session.held.release();
    check_access(session, command, request);
    session.only_reads = command.only_reads();
    // An HTTP request is refused before its body is read.
    if (!session.caller && !session.only_reads && command.name != "stop" &&
        session.server.is_draining()) {
      refuse(ErrorCode::closed, stopping_message);
    }
    const std::chrono::milliseconds timeout = timeout_of(session, command, request);
    if ((command.name == "watch" || timeout > default_timeout) &&
        !session.connection.may_wait_long()) {
      refuse(ErrorCode::busy,
             "too many requests are waiting or watching on this node; end one, or use a timeout of "
             "at most 10 s");
    }
    const Fields fields(request, command.request, {"request"}, {"command", "id"});
    // A local read with a causal token is a wait for that token, which ends with `timeout`.
    const bool awaits_token = !session.caller && command.name == "read" && fields.has("after");
    if (uses_data(command) && command.takes("space") && !awaits_token) {
      co_await session.require_filled(fields.text("space"));
    }
    Request running{session, fields, steady_now() + timeout};
    running.open_space = space_of(command, running);
    if (running.open_space && session.after && !session.after->clock().empty()) {
      co_await wait_for_session(running, session.after->clock(), response);
    }
    if (running.open_space && running.space().has_evicted()) {
      co_await load_places(command, request, running);
    }
    response = co_await command.run(running);
    reply.commit = std::move(running.commit);
    session.unsynced = std::move(running.unsynced);
  } catch (const RequestError& refusal) {
    response["error"] = error_json(refusal.error);
  } catch (const LoadError& failure) {
    response["error"] = error_json(failure.error());
  } catch (const std::exception& failure) {  // of the JSON library, or out of memory
    response["error"] = error_json(make_error(ErrorCode::invalid_argument, failure.what()));
  }
  reply.id = member_of(request, "id");
  if (session.objection) response["error"]["code"] = "forbidden";
  co_return reply;
}

Task<std::string> response_line(Connection& connection, Reply reply, bool is_large) {
  return connection.on_pool_if(is_large, [reply = std::move(reply)]() mutable {
    return reply_line(std::move(reply));  // frees it, which takes time too
  });
}

}  // namespace rejoin::node
