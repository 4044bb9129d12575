#include "server/http/events.h"

#include "rejoin/crdt/json.h"
#include "server/http/after_header.h"

namespace rejoin::node {

namespace {

constexpr std::chrono::seconds heartbeat_every{15};  // proxies close silent connections

// The id returns in a request header, which proxies limit. Any id makes the stream resend its path.
std::string position_line(const Watch& watch) {
  if (const Tail* tail = watch.tail()) return "id: " + tail->position() + '\n';
  const Space& space = watch.space();
  const std::string token = space.token().to_string();
  const bool fits = token.size() <= AfterHeader::bytes_max;
  return "id: " + (fits ? token : CausalToken(space.name(), {}).to_string()) + '\n';
}

}  // namespace

EventStream::EventStream(HttpExchange& exchange, ClientSession& session, std::string access_token)
    : exchange_(exchange),
      session_(session),
      access_token_(std::move(access_token)),
      heartbeat_at_(steady_now() + heartbeat_every) {
  session.has_ended = [this] { return has_ended(); };
}

bool EventStream::begin() {
  exchange_.add_header("X-Accel-Buffering", "no");  // for nginx
  return exchange_.begin_stream(type);
}

// The server wakes all connections when the rules change.
bool EventStream::has_ended() const {
  if (session_.connection.has_input_ended() || !session_.connection.input().empty()) return true;
  if (session_.server.is_draining()) return true;
  const auto caller = session_.server.tokens().caller_of(access_token_);
  return !caller || (*caller)->rule() != session_.caller->rule();
}

Deadline EventStream::next_check() const {
  const auto& expires = session_.caller->rule().expires;
  if (!expires) return heartbeat_at_;
  const auto left =
      std::clamp(*expires - AccessTokens::now(), std::chrono::seconds(1), heartbeat_every);
  return std::min(heartbeat_at_, steady_now() + left);
}

Task<bool> EventStream::send(const std::string& events) {
  if (session_.is_abandoned()) return false;
  if (!events.empty() || steady_now() >= heartbeat_at_) {
    session_.connection.output() += events.empty() ? std::string_view(":\n\n") : events;
    heartbeat_at_ = steady_now() + heartbeat_every;
  }
  return exchange_.flush();
}

Task<> EventStream::send_changes() {
  Watch& watch = *session_.watch;
  if (const std::string last = exchange_.header("Last-Event-ID"); !last.empty() && !watch.tail()) {
    WaitCondition seen;
    if (const auto token = CausalToken::parse(last);
        token && token->space() == watch.space().name())
      seen.clock = token->clock();
    (void)co_await session_.wait(watch.space(), seen, steady_now() + catch_up_within);
    watch.tell_all();
  }
  if (!begin()) co_return {};
  // Some EventSource clients keep an id only from an event that has data. This one is empty, has
  // its own type and has no "data:" prefix, so that other clients do not take it for a change.
  session_.connection.output() += "event: position\n" + position_line(watch) + "data\n\n";
  bool is_open = co_await exchange_.flush();
  while (is_open && !watch.has_failed()) {
    if (!watch.has_changes() && !session_.is_abandoned())
      co_await session_.connection.next_event(next_check());
    std::string lines;
    if (watch.has_changes()) lines = co_await watch.take_lines();
    std::string events = lines.empty() ? "" : position_line(watch);
    for (std::size_t at = 0, end = 0; at < lines.size(); at = end) {
      end = lines.find('\n', at) + 1;
      events.append("data: ").append(lines, at, end - at).append("\n");
    }
    is_open = co_await send(events);
  }
  co_return {};
}

Task<> EventStream::send_feed(nlohmann::json& request, nlohmann::json& response) {
  if (!begin()) co_return {};
  const auto format = [&] {
    std::string events;
    for (const nlohmann::json& step : response["steps"]) {
      append_json_text(
          events.append("id: ").append(step["cursor"].get<std::string>()).append("\ndata: "), step);
      events += "\n\n";
    }
    return events;
  };
  while (response["ok"] == true) {
    const std::string events = co_await session_.connection.on_pool_if(session_.is_large, format);
    const bool is_open = co_await send(events);
    if (!is_open) break;
    request["cursor"] = response["cursor"];
    // At most the default, so that a stream that has begun is never refused as a long wait.
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(next_check() - steady_now());
    request["timeout_ms"] = std::clamp(left, std::chrono::milliseconds(0), default_timeout).count();
    Reply reply = co_await run_request(session_, request);
    response = reply_json(std::move(reply));
  }
  co_return {};
}

}  // namespace rejoin::node
