#include "server/http/routes.h"

#include "platform/spare_memory.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/access_token.h"
#include "rejoin/node/plain_text.h"
#include "server/commands/table.h"
#include "server/http/after_header.h"
#include "server/http/attachment_route.h"
#include "server/http/console_files.h"
#include "server/http/events.h"
#include "server/http/openapi.h"
#include "server/http/peer_route.h"
#include "server/http/sites.h"
#include "server/http/wording.h"

namespace rejoin::node {

namespace {

using nlohmann::json;

constexpr std::string_view commands_at = "/v1/";
constexpr std::string_view bearer_challenge = R"(Bearer realm="rejoin")";
// Sent by the console. No preflight response allows this header, so a browser sends it only within
// one origin, even if a proxy has rewritten Host.
constexpr std::string_view same_origin_header = "Rejoin-Same-Origin";
constexpr std::string_view node_header = "Rejoin-Node";
constexpr std::size_t login_bytes_max = 1024;
// An idle connection keeps the memory of a request of up to this size, for its next one.
constexpr std::size_t kept_request_bytes_max = 1024;
constexpr std::size_t huge_body_bytes = 1U << 20;

std::string bearer_token(const HttpExchange& exchange) {
  constexpr std::string_view scheme = "Bearer ";
  const std::string said = exchange.header("Authorization");
  if (!starts_with_any_case(said, scheme)) return "";
  return said.substr(std::min(said.size(), said.find_first_not_of(' ', scheme.size())));
}

bool check_method(HttpExchange& exchange, bool may_get, bool may_post) {
  if (exchange.method() == "GET" ? may_get : may_post && exchange.method() == "POST") return true;
  const std::string allowed =
      std::string(may_get ? "GET, HEAD, " : "") + (may_post ? "POST, " : "") + "OPTIONS";
  exchange.add_header("Allow", allowed);
  exchange.refuse(405, "invalid_argument",
                  "the method is not allowed for this URL; use one of " + allowed);
  return false;
}

void answer_preflight(HttpExchange& exchange) {
  exchange.add_header("Allow", "GET, HEAD, POST, OPTIONS");
  exchange.add_header("Access-Control-Allow-Methods", "GET, POST");
  exchange.add_header("Access-Control-Allow-Headers",
                      "Authorization, Content-Type, Last-Event-ID, Rejoin-After, Rejoin-Node");
  exchange.add_header("Access-Control-Max-Age", "600");
  exchange.answer(200, "text/plain", "");
}

// Whether a request for the feed asks for a stream; it then begins where the last one ended.
bool make_feed_stream(const HttpExchange& exchange, json& request) {
  const std::string accept = exchange.header("Accept");
  const int weight = accept_weight(accept, EventStream::type);
  if (weight == 0 || weight < accept_weight(accept, "application/json")) return false;
  if (const std::string last = exchange.header("Last-Event-ID"); !last.empty())
    request["cursor"] = last;
  return true;
}

// A client that reconnects repeats its first request, and adds the position that it has reached.
void resume_tail(const HttpExchange& exchange, json& request) {
  if (member_of(request, "position").is_null()) return;
  if (const std::string last = exchange.header("Last-Event-ID"); !last.empty())
    request["position"] = last;
}

// A node applies an event only after everything that its writer had seen. So the dot of a new event
// is a complete token, however many writers the space has.
std::optional<CausalToken> token_of_new_event(const std::string& space, const Reply& reply) {
  if (!reply.commit || reply.commit->dot.sequence == 0 || reply.fields.contains("repeated"))
    return {};
  Clock clock;
  clock.advance(reply.commit->dot);
  return CausalToken(space, std::move(clock));
}

bool turn_away(ServerState& server, HttpExchange& exchange, AccessRefusal reason,
               const std::string& why) {
  server.tokens().refused(reason, exchange.connection().peer_address(), why);
  if (reason == AccessRefusal::host || reason == AccessRefusal::origin) {
    exchange.refuse(exchange.has_valid_host_header() ? 403 : 400, "forbidden", plain_text(why));
  } else {
    const char* error = reason == AccessRefusal::no_token ? "" : R"(, error="invalid_token")";
    exchange.add_header("WWW-Authenticate", std::string(bearer_challenge) + error);
    exchange.refuse(401, "unauthorized", why);
  }
  return false;
}

bool check_site(ServerState& server, HttpExchange& exchange) {
  const HttpConfig& config = server.options().http;
  exchange.add_header("Vary", "Origin");
  if (!exchange.has_valid_host_header()) {
    return turn_away(server, exchange, AccessRefusal::host,
                     "the request needs exactly one valid Host header");
  }
  // Browsers always send Host, so a request without one cannot be a DNS rebinding attack.
  const std::optional<std::string> host = exchange.host();
  if (host && !is_own_host(config, *host) && !server.is_simulated()) {
    return turn_away(server, exchange, AccessRefusal::host,
                     "the host \"" + *host + "\" is not allowed; add it to hosts in [http]");
  }
  const std::string origin = exchange.header("Origin");
  if (origin.empty() || !exchange.header(same_origin_header).empty()) return true;
  if (!is_welcome_origin(config, origin, host.value_or(""))) {
    return turn_away(server, exchange, AccessRefusal::origin,
                     "the origin \"" + origin + "\" is not allowed; add it to origins in [http]");
  }
  exchange.add_header("Access-Control-Allow-Origin", origin);
  exchange.add_header("Access-Control-Expose-Headers", std::string(AfterHeader::name) + ", " +
                                                           AfterHeader::dropped_name +
                                                           ", Rejoin-Node, Retry-After");
  return true;
}

bool let_in(HttpExchange& exchange, ClientSession& session) {
  ServerState& server = session.server;
  const std::string token = bearer_token(exchange);
  if (token.empty()) {
    return turn_away(
        server, exchange, AccessRefusal::no_token,
        "the Authorization: Bearer header is missing; create a token with `rejoin access new`");
  }
  auto caller = server.tokens().caller_of(token);
  if (!caller) {
    const bool has_expired = caller.error().code == ErrorCode::expired;
    return turn_away(server, exchange,
                     has_expired ? AccessRefusal::expired_token : AccessRefusal::unknown_token,
                     caller.error().message);
  }
  session.caller = *std::move(caller);
  return true;
}

// Lets a client resend a write to the process that may have run it (docs/reference/failover.md).
bool check_addressee(ServerState& server, HttpExchange& exchange) {
  const std::string& own = server.process_id();
  exchange.add_header(node_header, own);
  const std::string wanted = exchange.header(node_header);
  if (wanted.empty() || wanted == own) return true;
  exchange.refuse(421, "misdirected", "Rejoin-Node names another process; the request did not run");
  return false;
}

Task<> send_late_response(Connection& connection, const HttpExchange::LateAnswer& answer,
                          Reply response, bool is_large) {
  const unsigned status = status_of(response.fields);
  const std::string line = co_await response_line(connection, std::move(response), is_large);
  answer(status, line);
  co_return {};
}

Task<> send_response(HttpExchange& exchange, ClientSession& session, Reply response) {
  if (session.objection) {
    session.server.tokens().refused(
        AccessRefusal::rule,
        session.caller->rule().name + " at " + session.connection.peer_address(),
        *session.objection);
    exchange.add_header("WWW-Authenticate",
                        std::string(bearer_challenge) + R"(, error="insufficient_scope")");
  }
  if (session.unsynced) {
    session.held.hold(*std::move(session.unsynced), std::move(response),
                      [&connection = session.connection, is_large = session.is_large,
                       answer = exchange.answer_later("application/json")](Reply reply) {
                        return send_late_response(connection, answer, std::move(reply), is_large);
                      });
    co_return {};
  }
  const unsigned status = status_of(response.fields);
  const std::string line =
      co_await response_line(session.connection, std::move(response), session.is_large);
  exchange.answer(status, "application/json", line);
  co_return {};
}

Task<> log_in(ServerState& server, HttpExchange& exchange) {
  const auto body = co_await exchange.read_body(login_bytes_max);
  if (!body) co_return {};
  static const Shape shape("ticket: text");
  json request;
  parse_request(*body, request);
  if (const auto token =
          server.tokens().redeem(Fields(request, shape, {"request"}).text("ticket"))) {
    exchange.answer(200, "application/json", json_text({{"ok", true}, {"token", *token}}) + '\n');
  } else {
    turn_away(server, exchange, AccessRefusal::unknown_token, token.error().message);
  }
  co_return {};
}

Task<> log_out(ServerState& server, HttpExchange& exchange) {
  const auto body = co_await exchange.read_body(login_bytes_max);
  if (!body) co_return {};
  const bool has_ended = server.log_out(bearer_token(exchange));
  exchange.answer(200, "application/json", json_text({{"ok", true}, {"ended", has_ended}}) + '\n');
  co_return {};
}

Task<> send_metrics(HttpExchange& exchange, ClientSession& session) {
  json request;
  request["command"] = "metrics";
  Reply response = co_await run_request(session, request);
  if (!response.is_ok()) co_return co_await send_response(exchange, session, std::move(response));
  exchange.answer(200, "text/plain; version=0.0.4; charset=utf-8",
                  response.fields["text"].get<std::string>());
  co_return {};
}

// Sets Rejoin-After to a token that covers what the client has now written or seen.
void advance_after(AfterHeader& after, HttpExchange& exchange, ClientSession& session,
                   const json& request, const Reply& response) {
  const CausalToken& before = *session.after;  // NOLINT(bugprone-unchecked-optional-access)
  // Defaults are events that depend on nothing.
  const bool wrote_defaults = member_of(request, "defaults") == true;
  if (auto written = wrote_defaults ? std::nullopt : token_of_new_event(before.space(), response)) {
    after.advance(*std::move(written));
  } else if (const auto space = session.server.node().space(before.space());
             space && session.caller->reaches_space(before.space())) {
    CausalToken token = space->token();
    if (!response.is_ok()) token.join(before);  // it may not have been reached
    after.advance(std::move(token));
  }
  after.add_to(exchange);
}

// Returns null if the request has been answered.
Task<json> read_request(HttpExchange& exchange, ClientSession& session, const Command& command) {
  if (const std::string coding = exchange.header("Content-Encoding");
      !coding.empty() && !equals_any_case(coding, "identity")) {
    exchange.add_header("Accept-Encoding", "identity");
    exchange.refuse(415, "malformed",
                    "Content-Encoding is not supported; send the body uncompressed");
    co_return json();
  }
  auto reading = exchange.read_body(session.server.request_bytes_max());
  const bool is_slow = !reading.await_ready();
  std::optional<std::string> body = co_await reading;
  // A body can take hours, and the rule be gone by then.
  if (!body || (is_slow && !let_in(exchange, session))) co_return json();
  session.is_large = body->size() > large_json_bytes;
  session.was_huge = body->size() > huge_body_bytes;
  const auto parse = [&] {
    return request_of(command, exchange.query(), std::move(*body),
                      std::move(exchange.spare_json()));
  };
  co_return co_await session.connection.on_pool_if(session.is_large, parse);
}

Task<> answer_command(HttpExchange& exchange, ClientSession& session, const Command& command) {
  json request = co_await read_request(exchange, session, command);
  if (request.is_null() || !check_addressee(session.server, exchange)) co_return {};
  AfterHeader after = require(AfterHeader::parse(exchange.header(AfterHeader::name)));
  const json& space = member_of(request, "space");
  session.after = after.of(space.is_string() ? space.get<std::string>() : "");
  if (command.name == "watch") resume_tail(exchange, request);
  const bool is_feed_stream = command.name == "feed" && make_feed_stream(exchange, request);
  if (is_feed_stream && !session.connection.may_wait_long()) {
    exchange.refuse(503, "busy", "too many requests are waiting or watching on this node; end one");
    co_return {};
  }
  Reply response = co_await run_request(session, request);
  advance_after(after, exchange, session, request, response);
  if (response.is_ok() && (session.watch || is_feed_stream)) {
    EventStream stream(exchange, session, bearer_token(exchange));
    if (session.watch) co_return co_await stream.send_changes();
    json page = reply_json(std::move(response));
    co_return co_await stream.send_feed(request, page);
  }
  co_await send_response(exchange, session, std::move(response));
  if (const auto length = exchange.content_length();
      length && *length + exchange.query().size() <= kept_request_bytes_max) {
    exchange.spare_json() = std::move(request);
  } else if (session.was_huge) {
    co_await session.connection.run_on_pool([&request] {
      request = nullptr;
      give_back_spare_memory();
    });
  }
  co_return {};
}

Task<> answer_attachment(HttpExchange& exchange, ClientSession& session) {
  Reply response;
  response.fields = co_await serve_attachment(exchange, session, bearer_token(exchange));
  if (!response.fields.is_null()) co_await send_response(exchange, session, std::move(response));
  co_return {};
}

// The URLs that need a token.
Task<> answer_api(ServerState& server, HttpExchange& exchange) try {
  const std::string_view url = exchange.path();
  ClientSession session{server, exchange.connection(), exchange.held()};
  exchange.add_header("Cache-Control", "no-store");
  if (url == "/v1/login") {
    if (check_method(exchange, false, true)) co_await log_in(server, exchange);
    co_return {};
  }
  if (!let_in(exchange, session)) co_return {};
  server.note_http_request();
  if (server.is_draining()) {
    exchange.refuse(503, "busy", stopping_message);
    co_return {};
  }
  session.connection.set_working(true);
  if (url == "/v1/openapi.json") {
    if (check_method(exchange, true, false))
      exchange.answer(200, "application/json", openapi_text());
  } else if (url == "/v1/logout") {
    if (check_method(exchange, false, true)) co_await log_out(server, exchange);
  } else if (url == "/metrics") {
    if (check_method(exchange, true, false)) co_await send_metrics(exchange, session);
  } else if (url == "/v1/attachments") {
    if (check_method(exchange, true, true)) co_await answer_attachment(exchange, session);
  } else if (const Command* command = find_command(url.substr(commands_at.size()))) {
    if (check_method(exchange, command->only_reads(), true))
      co_await answer_command(exchange, session, *command);
  } else {
    exchange.refuse(404, "not_found", "no such command; /v1/commands lists them");
  }
  co_return {};
} catch (const RequestError& refusal) {
  const Error& error = refusal.error;
  exchange.refuse(400, to_string(error.code),
                  error.message + (error.where.empty() ? "" : " (" + error.where + ")"));
  co_return {};
}

bool is_command(std::string_view url) {
  return url.starts_with(commands_at) && find_command(url.substr(commands_at.size())) != nullptr;
}

Task<> route_after_held_replies(ServerState& server, HttpExchange& exchange) {
  co_await exchange.held().release();
  co_return co_await route(server, exchange);
}

}  // namespace

Task<> route(ServerState& server, HttpExchange& exchange) {
  if (!exchange.held().empty() && !is_command(exchange.path()))
    return route_after_held_replies(server, exchange);
  if (server.is_stopping()) exchange.close_afterwards();
  if (is_probe(exchange)) return answer_probe(server, exchange);
  if (is_peer_link(exchange)) return serve_peer_link(server, exchange);
  if (!check_site(server, exchange)) return std::monostate();
  const std::string_view url = exchange.path();
  if (!exchange.has_known_method()) {
    exchange.refuse(501, "invalid_argument", "unknown HTTP method; use GET or POST");
  } else if (exchange.method() == "OPTIONS") {
    answer_preflight(exchange);
  } else if (url == "/" || url == "/console/logo.svg") {
    if (check_method(exchange, true, false))
      (url == "/" ? send_console_page : send_console_logo)(exchange);
  } else if (url == "/metrics" || url.starts_with(commands_at)) {
    return answer_api(server, exchange);
  } else {
    exchange.refuse(404, "not_found",
                    "not found; the console is at / and the commands are under /v1/");
  }
  return std::monostate();
}

bool is_probe(const HttpExchange& exchange) {
  return exchange.path() == "/readyz" || exchange.path() == "/healthz";
}

Task<> answer_probe(ServerState& server, HttpExchange& exchange) {
  constexpr std::string_view type = "text/plain; charset=utf-8";
  exchange.add_header("Cache-Control", "no-store");
  exchange.add_header("Allow", "GET, HEAD, OPTIONS");
  // HAProxy probes with OPTIONS unless it is configured otherwise.
  if (exchange.method() != "GET" && exchange.method() != "OPTIONS") {
    exchange.answer(405, type, "method not allowed\n");
    co_return {};
  }
  bool is_well = true;
  if (exchange.path() == "/readyz")
    is_well = co_await exchange.connection().on_pool([&] { return server.node().is_ready(); });
  exchange.answer(is_well ? 200 : 503, type, is_well ? "ok\n" : "not ready\n");
  co_return {};
}

}  // namespace rejoin::node
