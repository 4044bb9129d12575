// Sessions of Google's ADK. The layout is in python/rejoin/google_adk/_service.py. Events are
// stored by ID and name their parents, so ordering them requires reading all.
#include <algorithm>
#include <set>
#include <tuple>

#include "rejoin/crdt/json.h"
#include "server/threads/adapters.h"
#include "server/threads/content.h"

namespace rejoin::node::threads {

namespace {

using nlohmann::json;

constexpr std::size_t ordering_work_max = std::size_t{192} << 20;

struct EventLink {
  std::string id;
  std::size_t invocation = 0;  // a hash of its ID
  std::int64_t time_ms = 0;
  std::size_t missing_parents = 0;
  std::vector<std::size_t> children = {};
};

// As in the adapter: parents come first, and concurrent invocations stay whole.
std::vector<std::string> in_causal_order(std::vector<EventLink> events) {
  std::set<std::tuple<bool, std::int64_t, std::size_t>> ready;  // false continues an invocation
  for (std::size_t i = 0; i < events.size(); ++i) {
    if (events[i].missing_parents == 0) ready.emplace(true, events[i].time_ms, i);
  }
  std::vector<std::string> ids;
  while (!ready.empty()) {
    EventLink& event = events[std::get<2>(ready.extract(ready.begin()).value())];
    ids.push_back(std::move(event.id));
    for (const std::size_t i : event.children) {
      if (--events[i].missing_parents == 0)
        ready.emplace(events[i].invocation != event.invocation, events[i].time_ms, i);
    }
  }
  for (EventLink& event : events) {
    if (event.missing_parents > 0) ids.push_back(std::move(event.id));  // in a cycle
  }
  return ids;
}

std::vector<EventLink> link_events(Source& source, const Path& events, Thread& thread) {
  const std::size_t events_max = source.parts_max() / 4;
  const std::vector<std::string> ids = source.names(events, "", events_max);
  std::vector<EventLink> links;
  links.reserve(ids.size());
  for (const std::string& id : ids) links.push_back({id});
  std::size_t linked = 0;
  for (std::size_t edges = 0;
       linked < ids.size() && source.work() < ordering_work_max && edges < source.parts_max();
       ++linked) {
    try {
      const json entry = source.json_in(source.cell(events, ids[linked]));
      const json& event = member_of(entry, "event");
      links[linked].invocation = std::hash<std::string>()(string_in(event, "invocation_id"));
      links[linked].time_ms = time_ms_of(member_of(event, "timestamp"));
      for (const json& parent : elements_of(member_of(entry, "parents"))) {
        const auto found = std::ranges::lower_bound(ids, string_of(parent));
        if (found == ids.end() || *found != string_of(parent)) continue;
        links[static_cast<std::size_t>(found - ids.begin())].children.push_back(linked);
        ++links[linked].missing_parents;
        ++edges;
      }
    } catch (const Unreadable&) {
      continue;  // it comes first, and its page reports the problem
    }
  }
  if (linked < ids.size() || ids.size() == events_max)
    thread.notes.emplace_back("The session is too large: events are missing or out of order.");
  return links;
}

std::string adk_part_text(const json& part) {
  if (const std::string& text = string_in(part, "text"); !text.empty())
    return (member_of(part, "thought") == true ? "[reasoning] " : "") + text;
  if (const json& data = either_member(part, "inline_data", "file_data"); !data.is_null())
    return '[' + string_in(data, "mime_type") + ']';
  return display_text(either_member(part, "executable_code", "code_execution_result"));
}

std::vector<Message> adk_messages(const json& entry) {
  const json& event = member_of(entry, "event");
  const json& actions = member_of(event, "actions");
  const json& summary = member_of(member_of(actions, "compaction"), "compacted_content");
  const std::string& author = string_in(event, "author");
  Message message{.role = author == "user" ? "user" : "assistant",
                  .name = author == "user" ? "" : author,
                  .id = string_in(event, "id"),
                  .time_ms = time_ms_of(member_of(event, "timestamp"))};
  shorten(message.id, label_bytes_max);  // it is copied to each result
  std::vector<Message> messages;
  const json& content = summary.is_null() ? member_of(event, "content") : summary;
  for (const json& part : elements_of(member_of(content, "parts"))) {
    append_line(message.text, adk_part_text(part));
    if (const json& call = member_of(part, "function_call"); !call.is_null()) {
      const std::string& name = string_in(call, "name");
      message.calls.push_back({string_in(call, "id"), name, display_text(member_of(call, "args")),
                               name.starts_with("adk_request_")});
    }
    if (const json& result = member_of(part, "function_response"); !result.is_null()) {
      messages.push_back({.role = author == "user" ? "user" : "tool",
                          .text = display_text(member_of(result, "response")),
                          .name = string_in(result, "name"),
                          .id = message.id,
                          .time_ms = message.time_ms,
                          .answers = string_in(result, "id")});
    }
  }
  if (!summary.is_null()) message.role = "summary";
  if (const json& error = either_member(event, "error_message", "error_code"); !error.is_null())
    append_line(message.text, "[error] " + display_text(error));
  if (!message.text.empty() || !message.calls.empty()) {
    messages.push_back(std::move(message));
  } else if (messages.empty()) {
    const std::string& rewind = string_in(actions, "rewind_before_invocation_id");
    const json& changes = member_of(actions, "state_delta");
    message.role = "event";
    if (!rewind.empty()) message.text = "Rewound to before the invocation " + rewind;
    if (!changes.empty()) append_line(message.text, display_text(changes));
    messages.push_back(std::move(message));
  }
  for (const json& parent : elements_of(member_of(entry, "parents")))
    messages.front().parents.push_back(string_of(parent));
  return messages;
}

}  // namespace

std::optional<Thread> read_adk(Source& source, const Path& path, const std::string& branch) {
  const Value updated = source.cell(path, "updated");
  if (updated.is_null() || !branch.empty()) return std::nullopt;
  Thread thread{.time_ms = time_ms_of(value_to_json(updated))};
  const Path events = path.map("events");
  std::vector<std::string> ids = in_causal_order(link_events(source, events, thread));
  thread.units = ids.size();
  thread.messages_in = [&source, events, ids = std::move(ids)](std::size_t index) {
    return adk_messages(source.json_in(source.cell(events, ids[index])));
  };
  return thread;
}

}  // namespace rejoin::node::threads
