#include "doors/http/events.h"

#include "doors/commands/admin_values.h"
#include "doors/commands/admin_watch.h"
#include "doors/doors.h"
#include "doors/http/after_header.h"
#include "runtime/runtime.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

constexpr std::chrono::milliseconds look_at_rule_every{1000};
constexpr std::chrono::seconds heartbeat_every{15};  // proxies close what is silent
// What a client has seen may be lost with another node; he must not be shut out for that.
constexpr std::chrono::seconds catch_up_within{2};

}  // namespace

bool EventStream::begin(std::string_view first_bytes) {
  exchange_.add_header("X-Accel-Buffering", "no");  // for nginx
  return exchange_.begin_stream(type, first_bytes);
}

bool EventStream::send(std::string events) {
  const auto caller = runtime_.doors().tokens().caller_of(token_);
  if (!caller || (*caller)->rule() != session_.caller->rule()) return false;
  if (events.empty() && Visit::Time::now() < last_sent_ + heartbeat_every) return true;
  last_sent_ = Visit::Time::now();
  return exchange_.send(events.empty() ? ":\n\n" : std::move(events));
}

void EventStream::tell_changes(const std::string& space) {
  AdminWatch& watch = *session_.watch;
  if (const std::string last = exchange_.header("Last-Event-ID"); !last.empty()) {
    Goal seen;
    if (const auto token = CausalToken::parse(last); token && token->space() == space)
      seen.clock = token->clock();
    (void)wait_for_client(runtime_, space, seen, catch_up_within);
    watch.tell_all();
  }
  // The id returns in a request header, which proxies limit. Any id makes the stream resend its
  // path.
  const auto id = [&] {
    const std::string token = token_now(runtime_, space).value().to_string();
    const bool fits = token.size() <= AfterHeader::bytes_max;
    return "id: " + (fits ? token : CausalToken(space, {}).to_string()) + '\n';
  };
  // Some EventSource clients keep an id only from an event that has data. This one is empty, has
  // its own type and has no "data:" prefix, so that other clients do not take it for a change.
  if (!begin("event: position\n" + id() + "data\n\n")) return;
  for (std::string events; send(std::exchange(events, {}));) {
    const auto woken =
        exchange_.visit().wait(Visit::Time::now() + look_at_rule_every, POLLIN, watch.event());
    if (woken == Visit::Woken::deadline) continue;
    if (woken != Visit::Woken::other) return;
    const std::string lines = watch.take_lines();
    if (!lines.empty()) events = id();
    for (std::size_t at = 0, end = 0; at < lines.size(); at = end) {
      end = lines.find('\n', at) + 1;
      events.append("data: ").append(lines, at, end - at).append("\n");
    }
  }
}

void EventStream::tell_events(json request, json first_answer) {
  if (!begin("")) return;
  request["timeout_ms"] = look_at_rule_every.count();
  for (json answer = std::move(first_answer); answer["ok"] == true;
       answer = answer_request(runtime_, request, true, session_)) {
    std::string events;
    for (const json& step : answer["steps"]) {
      events += "id: " + step["cursor"].get<std::string>() + "\ndata: " + admin_line(step) + "\n\n";
    }
    if (!send(std::move(events))) return;
    if (exchange_.visit().wait(Visit::Time::now()) != Visit::Woken::deadline) return;
    request["cursor"] = answer["cursor"];
  }
}

}  // namespace rejoin::node
