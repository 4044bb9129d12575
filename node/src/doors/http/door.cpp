#include "doors/http/door.h"

#include <strings.h>

#include <algorithm>

#include "doors/http/console_files.h"
#include "doors/http/events.h"
#include "doors/http/openapi.h"
#include "doors/http/sites.h"
#include "doors/http/tcp_socket.h"
#include "doors/http/wording.h"
#include "rejoin/node/plain_text.h"
#include "runtime/runtime.h"
#include "runtime/spare_memory.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

constexpr std::string_view commands_at = "/v1/";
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
  const std::string allowed = !may_post ? "GET" : may_get ? "GET, POST" : "POST";
  exchange.add_header("Allow", allowed);
  exchange.refuse(405, "invalid_argument", "this URL takes " + allowed);
  return false;
}

void refuse_request(HttpExchange& exchange, const Error& error) {
  exchange.refuse(400, to_string(error.code),
                  error.message + (error.where.empty() ? "" : " (" + error.where + ")"));
}

void answer_preflight(HttpExchange& exchange) {
  exchange.add_header("Access-Control-Allow-Methods", "GET, POST");
  exchange.add_header("Access-Control-Allow-Headers",
                      "Authorization, Content-Type, Last-Event-ID, Rejoin-After");
  exchange.add_header("Access-Control-Max-Age", "600");
  exchange.answer(200, "text/plain", "");
}

// Whether the request is one for the feed as a stream; it then begins where the last one ended.
bool make_feed_stream(const HttpExchange& exchange, json& request) {
  if (request["command"] != "feed" ||
      exchange.header("Accept").find(EventStream::type) == std::string::npos)
    return false;
  if (const std::string last = exchange.header("Last-Event-ID"); !last.empty())
    request["cursor"] = last;
  return true;
}

class CountedRequest {
 public:
  explicit CountedRequest(std::atomic<std::int64_t>& count) : number(++count), count_(count) {}
  ~CountedRequest() { --count_; }
  CountedRequest(const CountedRequest&) = delete;
  CountedRequest& operator=(const CountedRequest&) = delete;
  const std::int64_t number;

 private:
  std::atomic<std::int64_t>& count_;
};

}  // namespace

void HttpDoor::answer(HttpExchange& exchange) {
  if (!check_site(exchange)) return;
  const std::string_view url = exchange.path();
  if (exchange.method() == "OPTIONS") return answer_preflight(exchange);
  if (url == "/" || url == "/console/logo.svg") {
    if (!check_method(exchange, true, false)) return;
    return url == "/" ? send_console_page(exchange) : send_console_logo(exchange);
  }
  if (url != "/metrics" && !url.starts_with(commands_at)) {
    return exchange.refuse(404, "not_found", "the console is at /, the commands are below /v1/");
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
    exchange.refuse(404, "not_found", "no such command; /v1/commands names them");
  }
}

// ---- Who is let in ----

bool HttpDoor::turn_away(HttpExchange& exchange, AccessRefusal reason, const std::string& why) {
  tokens_.refused(reason, address_of_other_side(exchange.visit().socket()), why);
  if (reason == AccessRefusal::host || reason == AccessRefusal::origin) {
    exchange.refuse(403, "forbidden", plain_text(why));
  } else {
    exchange.add_header("WWW-Authenticate", "Bearer");
    exchange.refuse(401, "unauthorized", why);
  }
  return false;
}

bool HttpDoor::check_site(HttpExchange& exchange) {
  const HttpConfig& config = runtime_.options().http;
  const std::string host = exchange.header("Host"), origin = exchange.header("Origin");
  if (!is_own_host(config, host)) {
    return turn_away(exchange, AccessRefusal::host,
                     "hosts in [http] does not name \"" + host + "\"");
  }
  if (origin.empty()) return true;
  if (!is_welcome_origin(config, origin, host)) {
    return turn_away(exchange, AccessRefusal::origin,
                     "origins in [http] does not name \"" + origin + "\"");
  }
  exchange.add_header("Access-Control-Allow-Origin", origin);
  exchange.add_header("Access-Control-Expose-Headers", AfterHeader::name);
  exchange.add_header("Vary", "Origin");
  return true;
}

bool HttpDoor::let_in(HttpExchange& exchange, AdminSession& session) {
  const std::string token = bearer_token(exchange);
  if (token.empty()) {
    return turn_away(
        exchange, AccessRefusal::no_token,
        "the header Authorization: Bearer is missing; `rejoin access new` makes a token");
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
      !coding.empty() && coding != "identity") {
    return exchange.refuse(415, "malformed", "send the body as it is, without a Content-Encoding");
  }
  auto body =
      exchange.read_body(std::min(admin_request_bytes_max, runtime_.memory().request_bytes_max()));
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

  const CountedRequest counted(requests_);
  const bool may_take_long = counted.number <= runtime_.options().http.connections_max * 3 / 4;
  json feed = make_feed_stream(exchange, request) ? request : json();
  if (!feed.is_null() && !may_take_long) {
    return exchange.refuse(503, "busy", "too many requests wait or watch at this node; end one");
  }
  json answer = answer_request(runtime_, std::move(request), may_take_long, session);

  const bool is_done = answer["ok"] == true;
  if (auto token =
          session.caller->reaches_space(space) ? token_now(runtime_, space) : std::nullopt) {
    if (!is_done) token->join(*session.after);  // it may not have been reached
    after->set(*std::move(token));
  }
  if (const std::string text = after->text(); !text.empty())
    exchange.add_header(AfterHeader::name, text);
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
  }
  exchange.answer(status_of(answer), "application/json", admin_line(answer) + '\n');
}

}  // namespace rejoin::node
