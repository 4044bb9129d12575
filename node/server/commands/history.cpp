// Commands that show earlier states, and the events that led to the present one.
#include "server/commands/history.h"

#include "host/names.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/superseded.h"
#include "rejoin/node/utc_time.h"
#include "server/commands/command.h"

namespace rejoin::node {

namespace {

using nlohmann::json;

constexpr std::string_view before_prefix = "before:";

std::optional<HybridTime> parse_time(const std::string& text) {
  const auto millis = parse_utc_time(text);
  return millis ? std::optional(HybridTime::from_millis(*millis, 0xFFFF)) : std::nullopt;
}

Clock version_of(const Space& space, const SpaceHistory& history, const std::string& text) {
  if (text == "now") {
    Clock now;
    space.read([&](const Document& document) { now = document.clock_with_retired(); });
    now.meet(history.clock());  // what is not durable yet is not known there
    return now;
  }
  const bool is_before = text.starts_with(before_prefix);
  if (const auto event = Dot::parse(text.substr(is_before ? before_prefix.size() : 0))) {
    Clock version = require(history.version_before(*event));
    if (!is_before) version.advance(require(history.event(*event))->id());
    return version;
  }
  if (const auto time = parse_time(text)) return require(history.version_until(*time));
  if (auto token = CausalToken::parse(text); token && token->space() == space.name())
    return token->clock();
  refuse(ErrorCode::invalid_argument,
         "\"" + text +
             "\" is not a version of this space; expected \"now\", a time such as "
             "2026-11-28T12:00:00Z, an event such as <32 hexadecimal digits>:7, "
             "\"before:\" followed by an event, or a causal token of this space");
}

// The event of a write; where it has left the window, that is said.
void put_writer(const EventPtr& event, const Dot& dot, const std::optional<HistoryStart>& start,
                json& out) {
  out["by"] = event_json(event);
  if (!event && start && start->clock.includes(dot)) out["left"] = true;
}

json reason_json(const Reason& reason, const std::optional<HistoryStart>& start) {
  json out{{"path", reason.origin.path.to_string()}, {"value", value_to_json(reason.origin.value)}};
  put_writer(reason.event, reason.origin.first, start, out);
  const Type type = reason.origin.path.type();
  if (type == Type::list || type == Type::log || type == Type::text) {
    out["at"] = reason.origin.at;
    out["count"] = reason.origin.count;
    if (reason.values.size() > 1) {
      for (const Value& value : reason.values) out["values"].push_back(value_to_json(value));
    }
  }
  for (const Reason::Former& former : reason.overwrote) {
    json was;
    put_writer(former.event, former.dot, start, was);
    if (former.value) was["value"] = value_to_json(*former.value);
    out["overwrote"].push_back(std::move(was));
  }
  return out;
}

json list_events(Request& request, SpaceHistory& history) {
  HistoryQuery query{request.limit()};
  const std::string& until = request.fields.text("until");
  if (!until.empty()) query.until = version_of(request.space(), history, until);
  json response{{"events", json::array()}};
  for (const PastEvent& entry : require(history.history(request.fields.path(), query))) {
    json& event = response["events"].emplace_back(event_json(entry.event));
    if (const auto undoing = undoing_of(*entry.event)) {
      event[undoing->undoes ? "undoes" : "redoes"] = undoing->event.full_name();
    }
    for (const Written& write : entry.writes) event["writes"].push_back(write_json(write));
  }
  if (const auto start = history.start()) response["begins_ms"] = start->time.millis();
  return response;
}

// `history` is null if the space keeps none.
json explain_value(Request& request, const SpaceHistory* history) {
  const Path path = request.fields.path();
  std::vector<Reason> reasons;
  std::vector<Superseded> superseded;
  request.space().read([&](const Document& now) {
    superseded = superseded_values(now, path);
    if (history != nullptr) return;
    for (Origin& origin : now.origins(path))
      reasons.push_back({std::move(origin), nullptr, {}, {}});
  });
  if (history != nullptr) reasons = require(history->why(path));
  if (reasons.empty()) {
    refuse(ErrorCode::not_found,
           "nothing exists at this path now; `history` shows earlier values and who removed them",
           request.fields.text("path"));
  }
  const auto start = history != nullptr ? history->start() : std::nullopt;
  json response{{"history", history != nullptr}, {"superseded", json::array()}};
  for (const Reason& reason : reasons) response["reasons"].push_back(reason_json(reason, start));
  const auto nodes = request.space().writer_names();
  for (const Superseded& lost : superseded) {
    json& one = response["superseded"].emplace_back(json{
        {"path", lost.path.to_string()}, {"json", require(parse_json(lost.json))}, {"by", {}}});
    if (!lost.write) continue;
    one["time_ms"] = lost.time.millis();
    if (const auto node = nodes.find(lost.write->replica); node != nodes.end()) {
      one["node"] = node->second;
    }
    if (history != nullptr) one["by"] = event_json(require(history->event(*lost.write)));
  }
  if (start) response["begins_ms"] = start->time.millis();
  return response;
}

json list_reasons(Request& request, SpaceHistory& history) {
  return explain_value(request, &history);
}
json list_reasons_from_state(Request& request) { return explain_value(request, nullptr); }

json value_at_version(Request& request, SpaceHistory& history) {
  const Path path = request.fields.path();
  const Clock version = version_of(request.space(), history, request.fields.text("version"));
  const Document then = require(history.at(version, path));
  return {{"json", require(to_json(then, find_named(then, path).value_or(path)))},
          {"token", request.token_of(version)}};
}

json compare_versions(Request& request, SpaceHistory& history) {
  const Path path = request.fields.path();
  const Document from =
      require(history.at(version_of(request.space(), history, request.fields.text("from")), path));
  const Document to =
      require(history.at(version_of(request.space(), history, request.fields.text("to")), path));
  json all = json::array();
  for (const Difference& difference : require(history::differences(from, to, path))) {
    json& one = all.emplace_back(json{{"path", difference.path}});
    if (!difference.before.empty()) one["before"] = *parse_json(difference.before);
    if (!difference.after.empty()) one["after"] = *parse_json(difference.after);
  }
  return {{"differences", std::move(all)}};
}

// Waits for the versions that the request names, and then runs the query.
template <json (*query)(Request&, SpaceHistory&)>
Response at_versions(Request& request) {
  request.fields.named_path();  // a mistake is reported without waiting
  for (const Field& field : request.fields.shape().fields()) {
    if (field.kind == "version")
      co_await wait_for_version(request, request.fields.text(field.name));
  }
  co_return co_await query_history(request, std::bind_front(query, std::ref(request)));
}

Response explain(Request& request) {
  const bool has_history = request.space().open_history().ok();
  return has_history ? at_versions<list_reasons>(request)
                     : blocking<list_reasons_from_state>(request);
}

}  // namespace

std::vector<Command> history_commands() {
  using namespace declared;
  return {
      {"history", Needs::read, "List the events that wrote to a path, newest first",
       path + limit + "until: version = '', " + timeout,
       "events: [past_event], begins_ms?: integer", at_versions<list_events>},
      {"why", Needs::read, "Show the writes that produced a value, and those that it superseded",
       path,
       "reasons: [{path: path, value: value, by: commit | null, left?: boolean, at?: integer, "
       "count?: integer, "
       "values?: [value], overwrote?: [{by: commit | null, left?: boolean, value?: value}]}], "
       "superseded: [{path: path, json: json, by: commit | null, node?: text, time_ms?: integer}], "
       "history: boolean, begins_ms?: integer",
       explain},
      {"at", Needs::read, "Return the value of a path at an earlier version",
       path + "version: version, " + timeout, "json: json, token: token",
       at_versions<value_at_version>},
      {"diff", Needs::read, "Show the differences between two versions",
       path + "from: version, to: version = 'now', " + timeout,
       "differences: [{path: text, before?: json, after?: json}]", at_versions<compare_versions>},
  };
}

}  // namespace rejoin::node
