#include "doors/http/door.h"

#include <strings.h>

#include <algorithm>

#include "doors/http/after_header.h"
#include "doors/http/console_files.h"
#include "doors/http/events.h"
#include "doors/http/openapi.h"
#include "doors/http/probes.h"
#include "doors/http/sites.h"
#include "doors/http/tcp_socket.h"
#include "doors/http/wording.h"
#include "doors/request_slot.h"
#include "rejoin/node/plain_text.h"
#include "runtime/runtime.h"
#include "runtime/spare_memory.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

constexpr std::string_view commands_at = "/v1/";
constexpr std::string_view bearer_challenge = R"(Bearer realm="rejoin")";
// Sent by the console. No preflight response allows this header, so a browser sends it only within
// one origin, even if a proxy has rewritten Host.
constexpr std::string_view same_origin_header = "Rejoin-Same-Origin";
constexpr std::size_t login_bytes_max = 1024;
constexpr std::size_t large_body_bytes = 1u << 20;

std::string bearer_token(const HttpExchange& exchange) {
  constexpr std::string_view scheme = "Bearer ";
  const std::string said = exchange.header("Authorization");
  if (::strncasecmp(said.c_str(), scheme.data(), scheme.size()) != 0) return "";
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

void refuse_request(HttpExchange& exchange, const Error& error) {
  exchange.refuse(400, to_string(error.code),
                  error.message + (error.where.empty() ? "" : " (" + error.where + ")"));
}

void answer_preflight(HttpExchange& exchange) {
  exchange.add_header("Allow", "GET, HEAD, POST, OPTIONS");
  exchange.add_header("Access-Control-Allow-Methods", "GET, POST");
  exchange.add_header("Access-Control-Allow-Headers",
                      "Authorization, Content-Type, Last-Event-ID, Rejoin-After");
  exchange.add_header("Access-Control-Max-Age", "600");
  exchange.answer(200, "text/plain", "");
}

// Whether the request is one for the feed as a stream; it then begins where the last one ended.
bool make_feed_stream(const HttpExchange& exchange, json& request) {
  if (request["command"] != "feed") return false;
  const std::string accept = exchange.header("Accept");
  const int weight = accept_weight(accept, EventStream::type);
  if (weight == 0 || weight < accept_weight(accept, "application/json")) return false;
  if (const std::string last = exchange.header("Last-Event-ID"); !last.empty())
    request["cursor"] = last;
  return true;
}

// A node applies an event only after everything that its writer had seen. So the dot of a new event
// is a complete token, however many writers the space has.
std::optional<CausalToken> token_of_new_event(const std::string& space, const json& answer) {
  const json& dot = member_of(answer, "dot");
  if (dot.is_null() || answer.contains("repeated")) return {};
  Clock clock;
  clock.set(*ReplicaId::parse(dot["replica"].get<std::string>()), dot["sequence"].get<Sequence>());
  return CausalToken(space, std::move(clock));
}

}  // namespace

void HttpDoor::answer(HttpExchange& exchange) {
  if (answer_probe(runtime_, exchange) || !check_site(exchange)) return;
  if (!exchange.has_known_method()) {
    return exchange.refuse(501, "invalid_argument", "unknown HTTP method; use GET or POST");
  }
  const std::string_view url = exchange.path();
  if (exchange.method() == "OPTIONS") return answer_preflight(exchange);
  if (url == "/" || url == "/console/logo.svg") {
    if (!check_method(exchange, true, false)) return;
    return url == "/" ? send_console_page(exchange) : send_console_logo(exchange);
  }
  if (url != "/metrics" && !url.starts_with(commands_at)) {
    return exchange.refuse(404, "not_found",
                           "not found; the console is at / and the commands are under /v1/");
  }
  exchange.add_header("Cache-Control", "no-store");
  if (url == "/v1/login") return log_in(exchange);

  AdminSession session;
  if (!let_in(exchange, session)) return;
  exchange.visit().begin_work();
  if (url == "/v1/openapi.json") {
    if (check_method(exchange, true, false))
      exchange.answer(200, "application/json", openapi_text());
  } else if (url == "/metrics") {
    if (!check_method(exchange, true, false)) return;
    const json metrics = answer_request(runtime_, {{"command", "metrics"}}, false, session);
    if (metrics["ok"] != true) return send_answer(exchange, session, metrics);
    exchange.answer(200, "text/plain; version=0.0.4; charset=utf-8",
                    metrics["text"].get<std::string>());
  } else if (const Command* command = find_command(url.substr(commands_at.size()))) {
    answer_command(exchange, session, *command);
  } else {
    exchange.refuse(404, "not_found", "no such command; /v1/commands lists them");
  }
}

// ---- Who is let in ----

bool HttpDoor::turn_away(HttpExchange& exchange, AccessRefusal reason, const std::string& why) {
  tokens_.refused(reason, address_of_other_side(exchange.visit().socket()), why);
  if (reason == AccessRefusal::host || reason == AccessRefusal::origin) {
    exchange.refuse(exchange.has_valid_host_header() ? 403 : 400, "forbidden", plain_text(why));
  } else {
    const char* error = reason == AccessRefusal::no_token ? "" : R"(, error="invalid_token")";
    exchange.add_header("WWW-Authenticate", std::string(bearer_challenge) + error);
    exchange.refuse(401, "unauthorized", why);
  }
  return false;
}

bool HttpDoor::check_site(HttpExchange& exchange) {
  const HttpConfig& config = runtime_.options().http;
  exchange.add_header("Vary", "Origin");
  if (!exchange.has_valid_host_header()) {
    return turn_away(exchange, AccessRefusal::host,
                     "the request needs exactly one valid Host header");
  }
  // Browsers always send Host, so a request without one cannot be a DNS rebinding attack.
  const std::optional<std::string> host = exchange.host();
  if (host && !is_own_host(config, *host)) {
    return turn_away(exchange, AccessRefusal::host,
                     "the host \"" + *host + "\" is not allowed; add it to hosts in [http]");
  }
  const std::string origin = exchange.header("Origin");
  if (origin.empty() || !exchange.header(same_origin_header).empty()) return true;
  if (!is_welcome_origin(config, origin, host.value_or(""))) {
    return turn_away(exchange, AccessRefusal::origin,
                     "the origin \"" + origin + "\" is not allowed; add it to origins in [http]");
  }
  exchange.add_header("Access-Control-Allow-Origin", origin);
  exchange.add_header("Access-Control-Expose-Headers",
                      std::string(AfterHeader::name) + ", " + AfterHeader::dropped_name);
  return true;
}

bool HttpDoor::let_in(HttpExchange& exchange, AdminSession& session) {
  const std::string token = bearer_token(exchange);
  if (token.empty()) {
    return turn_away(
        exchange, AccessRefusal::no_token,
        "the Authorization: Bearer header is missing; create a token with `rejoin access new`");
  }
  auto caller = tokens_.caller_of(token);
  if (!caller) {
    const bool has_expired = caller.error().code == ErrorCode::expired;
    return turn_away(exchange,
                     has_expired ? AccessRefusal::expired_token : AccessRefusal::unknown_token,
                     caller.error().message);
  }
  session.caller = *std::move(caller);
  return true;
}

void HttpDoor::log_in(HttpExchange& exchange) {
  if (!check_method(exchange, false, true)) return;
  const auto body = exchange.read_body(login_bytes_max);
  if (!body) return;
  const auto request = parse_request(*body);
  if (!request) return refuse_request(exchange, request.error());
  JsonFields fields(*request, "request");
  const std::string ticket = fields.string("ticket");
  if (auto taken = fields.finish(); !taken) return refuse_request(exchange, taken.error());
  if (const auto token = tokens_.redeem(ticket)) {
    send_answer(exchange, {}, {{"ok", true}, {"token", *token}});
  } else {
    turn_away(exchange, AccessRefusal::unknown_token, token.error().message);
  }
}

// ---- Commands ----

void HttpDoor::answer_command(HttpExchange& exchange, AdminSession& session,
                              const Command& command) {
  if (!check_method(exchange, command.only_reads(), true)) return;
  if (const std::string coding = exchange.header("Content-Encoding");
      !coding.empty() && ::strcasecmp(coding.c_str(), "identity") != 0) {
    exchange.add_header("Accept-Encoding", "identity");
    return exchange.refuse(415, "malformed",
                           "Content-Encoding is not supported; send the body uncompressed");
  }
  auto body =
      exchange.read_body(std::min(request_bytes_max, runtime_.memory().request_bytes_max()));
  // A body can take hours, and the rule be gone by then.
  if (!body || (!body->empty() && !let_in(exchange, session))) return;
  const bool is_large = body->size() > large_body_bytes;
  auto request = request_of(command, exchange.query(), *std::move(body));
  if (!request) return refuse_request(exchange, request.error());
  run(exchange, session, *std::move(request));
  if (is_large) give_back_spare_memory();
}

void HttpDoor::run(HttpExchange& exchange, AdminSession& session, json request) {
  auto after = AfterHeader::parse(exchange.header(AfterHeader::name));
  if (!after) return refuse_request(exchange, after.error());
  const json& named = member_of(request, "space");
  const std::string space = named.is_string() ? named.get<std::string>() : "";
  session.after = after->of(space);

  const RequestSlot slot(requests_, exchange.visit(), exchange.visit().input_ended());
  const bool may_take_long = slot.is_within(runtime_.options().http.connections_max * 3 / 4);
  const bool writes_defaults = member_of(request, "defaults") == true;
  json feed = make_feed_stream(exchange, request) ? request : json();
  if (!feed.is_null() && !may_take_long) {
    return exchange.refuse(503, "busy",
                           "too many requests are waiting or watching on this node; end one");
  }
  json answer = answer_request(runtime_, std::move(request), may_take_long, session);

  const bool is_done = answer["ok"] == true;
  // Defaults are events that depend on nothing.
  if (auto written = writes_defaults ? std::nullopt : token_of_new_event(space, answer)) {
    after->advance(*std::move(written));
  } else if (auto token =
                 session.caller->reaches_space(space) ? token_now(runtime_, space) : std::nullopt) {
    if (!is_done) token->join(*session.after);  // it may not have been reached
    after->advance(*std::move(token));
  }
  after->add_to(exchange);
  if (!is_done || (!session.watch && feed.is_null())) return send_answer(exchange, session, answer);
  EventStream stream(runtime_, exchange, session, bearer_token(exchange));
  if (session.watch) return stream.tell_changes(space);
  stream.tell_events(std::move(feed), std::move(answer));
}

void HttpDoor::send_answer(HttpExchange& exchange, const AdminSession& session,
                           const json& answer) {
  if (session.objection) {
    tokens_.refused(
        AccessRefusal::rule,
        session.caller->rule().name + " at " + address_of_other_side(exchange.visit().socket()),
        *session.objection);
    exchange.add_header("WWW-Authenticate",
                        std::string(bearer_challenge) + R"(, error="insufficient_scope")");
  }
  exchange.answer(status_of(answer), "application/json", admin_line(answer) + '\n');
}

}  // namespace rejoin::node
