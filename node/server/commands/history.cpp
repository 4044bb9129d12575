#include "doors/commands/admin_history.h"

#include <cstdio>
#include <ctime>
#include <nlohmann/json.hpp>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "doors/commands/admin_values.h"
#include "doors/commands/history_values.h"
#include "doors/requests/json_fields.h"
#include "history/queries.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/revert.h"
#include "runtime/runtime.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

constexpr std::string_view before_prefix = "before:";

// "2026-11-28T12:00:00Z", with or without a fraction of a second.
std::optional<HybridTime> parse_time(const std::string& text) {
  std::tm parts{};
  int length = 0;
  if (std::sscanf(text.c_str(), "%4d-%2d-%2dT%2d:%2d:%2d%n", &parts.tm_year, &parts.tm_mon,
                  &parts.tm_mday, &parts.tm_hour, &parts.tm_min, &parts.tm_sec, &length) != 6) {
    return std::nullopt;
  }
  std::string_view rest = std::string_view(text).substr(static_cast<std::size_t>(length));
  std::uint64_t millis = 0;
  if (!rest.empty() && rest.front() == '.') {
    rest.remove_prefix(1);
    for (std::uint64_t unit = 100; !rest.empty() && rest.front() >= '0' && rest.front() <= '9';
         unit /= 10) {
      millis += static_cast<std::uint64_t>(rest.front() - '0') * unit;
      rest.remove_prefix(1);
    }
  }
  if (rest != "Z") return std::nullopt;
  parts.tm_year -= 1900;
  parts.tm_mon -= 1;
  const std::time_t seconds = ::timegm(&parts);
  if (seconds < 0) return std::nullopt;
  return HybridTime::from_millis(static_cast<std::uint64_t>(seconds) * 1000 + millis, 0xFFFF);
}

Result<Clock> version_of(Runtime& runtime, const history::Archive& archive,
                         const std::string& space, const std::string& text) {
  if (text == "now") {
    Clock now;
    runtime.read(space, [&](const Document& document) { now = document.clock_with_retired(); });
    now.meet(archive.clock(space));  // what is not durable yet is not known there
    return now;
  }
  if (text.starts_with(before_prefix)) {
    if (const auto event = Dot::parse(std::string_view(text).substr(before_prefix.size()))) {
      return history::version_before(archive, space, *event);
    }
  } else if (const auto event = Dot::parse(text)) {
    auto version = history::version_before(archive, space, *event);
    if (!version.ok()) return version;
    auto found = archive.event(space, *event);
    if (!found.ok()) return found.error();
    version->advance((*found)->id());
    return version;
  } else if (const auto time = parse_time(text)) {
    return history::version_until(archive, space, *time);
  } else if (auto token = CausalToken::parse(text); token && token->space() == space) {
    return token->clock();
  }
  return make_error(ErrorCode::invalid_argument,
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

void put_start(const std::optional<HistoryStart>& start, json& answer) {
  if (start) answer["begins_ms"] = start->time.millis();
}

json parsed(const std::string& text) { return text.empty() ? json() : *parse_json(text); }

}  // namespace

void wait_for_version(Runtime& runtime, const std::string& space, const std::string& version,
                      std::chrono::milliseconds timeout) {
  Goal there;
  const bool is_before = version.starts_with(before_prefix);
  const auto event =
      Dot::parse(std::string_view(version).substr(is_before ? before_prefix.size() : 0));
  if (event) {
    Clock here;
    runtime.read(space, [&](const Document& document) { here = document.clock(); });
    if (here.get(event->replica) == 0) return;  // more probably a slip of the pen
    there.clock.set(event->replica, event->sequence);
  } else if (auto token = CausalToken::parse(version); token && token->space() == space) {
    there.clock = token->clock();
  } else {
    return;
  }
  (void)wait_for_client(runtime, space, there,
                        timeout);  // what is missing is said by who looks for it
}

Result<json> answer_history(Runtime& runtime, const std::string& space, JsonFields& fields) {
  const Path path = place_of(runtime, space, fields);
  HistoryQuery query;
  const std::int64_t limit = limit_of(fields);
  const std::string until = fields.string("until");
  const auto timeout = fields.timeout();
  const Runtime::Deadline deadline = std::chrono::steady_clock::now() + timeout;
  if (auto taken = fields.finish(); !taken) return taken.error();
  wait_for_version(runtime, space, until, timeout);
  auto archive = runtime.archive_of(space, deadline);
  if (!archive) return archive.error();
  query.limit = static_cast<std::size_t>(limit);
  if (!until.empty()) {
    auto version = version_of(runtime, **archive, space, until);
    if (!version) return version.error();
    query.until = *std::move(version);
  }
  auto past = history::past_of(**archive, space, path, query);
  if (!past) return past.error();
  json events = json::array();
  for (const PastEvent& entry : *past) {
    json event = event_json(entry.event);
    if (const auto undoing = undoing_of(*entry.event)) {
      event[undoing->undoes ? "undoes" : "redoes"] = undoing->event.full_name();
    }
    for (const Written& write : entry.writes) event["writes"].push_back(write_json(write));
    events.push_back(std::move(event));
  }
  json answer{{"events", std::move(events)}};
  put_start((*archive)->start(space), answer);
  return answer;
}

Result<json> answer_why(Runtime& runtime, const std::string& space, JsonFields& fields) {
  const Path path = place_of(runtime, space, fields);
  if (auto taken = fields.finish(); !taken) return taken.error();
  auto archive = runtime.archive_of(space, Runtime::default_history_deadline());
  if (!archive) return archive.error();
  std::vector<Origin> origins;
  runtime.read(space, [&](const Document& document) { origins = document.origins(path); });
  if (origins.empty()) {
    return make_error(
        ErrorCode::not_found,
        "nothing exists at this path now; `history` shows earlier values and who removed them",
        path.to_string());
  }
  auto reasons = history::reasons_for(**archive, space, origins);
  if (!reasons) return reasons.error();
  const auto start = (*archive)->start(space);
  json out = json::array();
  for (const Reason& reason : *reasons) out.push_back(reason_json(reason, start));
  json answer{{"reasons", std::move(out)}};
  put_start(start, answer);
  return answer;
}

Result<json> answer_at(Runtime& runtime, const std::string& space, JsonFields& fields) {
  const Path path = place_of(runtime, space, fields);
  const std::string text = fields.string("version");
  const auto timeout = fields.timeout();
  const Runtime::Deadline deadline = std::chrono::steady_clock::now() + timeout;
  if (auto taken = fields.finish(); !taken) return taken.error();
  wait_for_version(runtime, space, text, timeout);
  auto archive = runtime.archive_of(space, deadline);
  if (!archive) return archive.error();
  auto version = version_of(runtime, **archive, space, text);
  if (!version) return version.error();
  auto past = runtime.with_missing_events(
      space, deadline, [&] { return history::state_at(**archive, space, path, *version); });
  if (!past) return past.error();
  auto subtree = to_json(*past, path);
  if (!subtree) return subtree.error();
  return json{{"json", *std::move(subtree)}, {"token", CausalToken(space, *version).to_string()}};
}

Result<json> answer_diff(Runtime& runtime, const std::string& space, JsonFields& fields) {
  const Path path = place_of(runtime, space, fields);
  const std::string texts[] = {fields.string("from"), fields.string("to")};
  const auto timeout = fields.timeout();
  const Runtime::Deadline deadline = std::chrono::steady_clock::now() + timeout;
  if (auto taken = fields.finish(); !taken) return taken.error();
  for (const std::string& text : texts) wait_for_version(runtime, space, text, timeout);
  auto archive = runtime.archive_of(space, deadline);
  if (!archive) return archive.error();
  std::vector<Document> documents;
  for (const std::string& text : texts) {
    auto version = version_of(runtime, **archive, space, text);
    if (!version) return version.error();
    auto past = runtime.with_missing_events(
        space, deadline, [&] { return history::state_at(**archive, space, path, *version); });
    if (!past) return past.error();
    documents.push_back(*std::move(past));
  }
  auto differences = history::differences(documents[0], documents[1], path);
  if (!differences) return differences.error();
  json out = json::array();
  for (const Difference& difference : *differences) {
    json one{{"path", difference.path}};
    if (!difference.before.empty()) one["before"] = parsed(difference.before);
    if (!difference.after.empty()) one["after"] = parsed(difference.after);
    out.push_back(std::move(one));
  }
  return json{{"differences", std::move(out)}};
}

}  // namespace rejoin::node
