// Threads of LangGraph. A branch is a checkpoint of the root graph.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "rejoin/crdt/json.h"
#include "server/threads/adapters.h"
#include "server/threads/checkpoints.h"
#include "server/threads/content.h"

namespace rejoin::node::threads {

namespace {

using nlohmann::json;

constexpr std::size_t tasks_shown_max = 100;
constexpr std::size_t channels_shown_max = 100;
constexpr std::size_t replay_work_max = std::size_t{128} << 20;
constexpr std::string_view trigger_prefix = "branch:to:";

// A message has a `type` in Python, a `role` as a plain object, and a class name in TypeScript.
std::string langchain_role(const json& stored) {
  static const std::map<std::string, std::string, std::less<>> roles{
      {"human", "user"}, {"ai", "assistant"},  {"system", "system"},
      {"tool", "tool"},  {"function", "tool"}, {"remove", "remove"}};
  const json& fields = stored.contains("lc") ? member_of(stored, "kwargs") : stored;
  std::string kind = string_of(either_member(fields, "role", "type"));
  const bool is_role = !string_in(fields, "role").empty();
  if (const json& name = member_of(stored, "id"); !is_role && name.is_array() && !name.empty())
    kind = string_of(name.back());
  if (const std::size_t end = kind.find("Message"); end != std::string::npos) {
    kind.resize(end);
    for (char& c : kind) c = static_cast<char>(c | 0x20);
  }
  const auto known = roles.find(kind);
  return known != roles.end() ? known->second : is_role ? kind : "";
}

// Reducers also accept a string or a pair of role and content as a message.
Message langchain_message(const json& stored) {
  if (stored.is_string()) return {.role = "user", .text = string_of(stored)};
  if (stored.is_array() && stored.size() == 2 && stored[0].is_string())
    return langchain_message({{"role", stored[0]}, {"content", stored[1]}});
  const json& fields = stored.contains("lc") ? member_of(stored, "kwargs") : stored;
  Message message{.role = langchain_role(stored),
                  .text = content_text(member_of(fields, "content")),
                  .name = string_in(fields, "name"),
                  .id = string_in(fields, "id"),
                  .answers = string_in(fields, "tool_call_id")};
  if (message.role.empty()) return {.role = "event", .text = display_text(stored)};
  if (message.role == "remove") message.text = "Removes the message " + message.id;
  for (const char* key : {"tool_calls", "invalid_tool_calls"}) {
    for (const json& call : elements_of(member_of(fields, key))) {
      const json& function = call.contains("function") ? member_of(call, "function") : call;
      message.calls.push_back({string_in(call, "id"), string_in(function, "name"),
                               display_text(either_member(function, "args", "arguments"))});
    }
  }
  return message;
}

// The writes of a task: [index, channel, ref]. Interrupts, errors and resumes have a negative
// index.
bool is_result(const json& write) { return !(element_of(write, 0) < 0); }

// Appends the elements that the first result of each task wrote to a channel. With a `child`, only
// of the entries from which that checkpoint was made.
void append_written(const Checkpoints& stored, const std::vector<json>& entries,
                    const std::string& channel, const json& child, std::vector<json>& refs) {
  std::map<std::pair<std::string, std::string>, const json*> results;  // in LangGraph's order
  std::set<std::pair<std::string, std::string>> seen;                  // writer and task
  for (const json& pair : elements_of(member_of(child, "saw")))
    seen.emplace(string_of(element_of(pair, 0)), string_of(element_of(pair, 1)));
  for (const json& entry : entries) {
    const std::string& writer = string_in(entry, "writer");
    if (!child.is_null() && writer != string_in(child, "writer") &&
        !seen.contains({writer, string_in(entry, "task")})) {
      continue;
    }
    const json& writes = member_of(entry, "writes");
    if (std::ranges::any_of(elements_of(writes), is_result))
      results.try_emplace({string_in(entry, "taskPath"), string_in(entry, "task")}, &writes);
  }
  for (const auto& [task, writes] : results) {
    for (const json& write : *writes) {
      if (string_of(element_of(write, 1)) == channel)
        stored.append_elements(element_of(write, 2), refs);
    }
  }
}

// A DeltaChannel has a value only in some checkpoints. Its reducer is code, so the result is the
// last value followed by the writes since.
std::vector<json> replay_writes(const Source& source, const Checkpoints& stored, json record,
                                const std::string& channel, Thread& thread) {
  thread.notes.emplace_back(
      "The messages are in a DeltaChannel, and are shown as they were written.");
  std::vector<json> newest_first;
  while (source.work() < replay_work_max && newest_first.size() < source.parts_max()) {
    std::vector<json> refs;
    const json& value = member_of(member_of(record, "values"), channel);
    const std::string parent = string_of(element_of(member_of(record, "parents"), 0));
    const bool is_first = !value.is_null() || !stored.contains(parent);
    if (!value.is_null()) stored.append_elements(value, refs);
    if (!is_first) append_written(stored, stored.entries(parent), channel, record, refs);
    std::move(refs.rbegin(), refs.rend(), std::back_inserter(newest_first));
    if (is_first) return {newest_first.rbegin(), newest_first.rend()};
    record = stored.record(parent);
  }
  thread.notes.emplace_back("The thread is too large: earlier messages are missing.");
  return {newest_first.rbegin(), newest_first.rend()};
}

// "messages", or else the first channel that is a list of messages.
std::string message_channel(const Checkpoints& stored, const json& values) {
  if (!values.is_object() || values.contains("messages")) return "messages";
  std::size_t tried = 0;
  for (auto channel = values.begin(); channel != values.end(); ++channel) {
    if (string_of(element_of(*channel, 0)) != "l" || ++tried > channels_shown_max) continue;
    try {
      std::vector<json> refs;
      stored.append_elements(*channel, refs);
      if (!refs.empty() && !langchain_role(stored.value(refs.back())).empty()) return channel.key();
    } catch (const Unreadable&) {
      continue;  // the state shows the problem
    }
  }
  return "messages";
}

void add_interrupts(const Checkpoints& stored, const json& ref, Thread& thread) {
  std::vector<json> refs;
  stored.append_elements(ref, refs);
  for (const json& each : refs) {
    json value;
    try {
      value = stored.value(each);
    } catch (const Unreadable& problem) {
      value["value"] = '[' + std::string(problem.what()) + ']';
    }
    if (!value.is_array()) value = json::array({std::move(value)});  // Python writes a tuple
    for (const json& interrupt : value) {
      if (thread.interrupts.size() == tasks_shown_max) return;
      thread.interrupts.push_back({string_in(interrupt, "id"), "interrupt",
                                   display_text(member_of(interrupt, "value")), true});
      shorten(thread.interrupts.back(), text_bytes_max);
    }
  }
}

// Reports the last interrupt and the last error of each task that has no result.
void add_unfinished_tasks(const Checkpoints& stored, const std::vector<json>& entries,
                          Thread& thread) {
  std::set<std::string> finished;
  std::map<std::pair<std::string, std::string>, const json*> stops;  // by task and channel
  for (const json& entry : entries) {
    for (const json& write : elements_of(member_of(entry, "writes"))) {
      const std::string& channel = string_of(element_of(write, 1));
      if (channel == "__interrupt__" || channel == "__error__") {
        stops[{string_in(entry, "task"), channel}] = &write;
      } else if (is_result(write)) {
        finished.insert(string_in(entry, "task"));
      }
    }
  }
  for (const auto& [key, write] : stops) {
    if (finished.contains(key.first)) continue;
    if (key.second == "__interrupt__") {
      add_interrupts(stored, element_of(*write, 2), thread);
    } else if (thread.notes.size() < tasks_shown_max) {
      std::string& note = thread.notes.emplace_back("A task failed: ");
      stored.append_text(element_of(*write, 2), note, note_bytes_max);
      shorten(note, note_bytes_max);
    }
  }
}

// The states are in docs/internals/formats.md, "Approvals".
void add_approval_state(const Checkpoints& stored, Thread& thread) {
  std::string answers;
  try {
    const json recorded = stored.recorded_answers(thread.branch);
    const auto is_answered = [&](const ToolCall& open) { return recorded.contains(open.id); };
    // An answer counts only while all of its interrupts are pending.
    if (!recorded.empty() &&
        std::cmp_equal(std::ranges::count_if(thread.interrupts, is_answered), recorded.size())) {
      answers = json_text(recorded.size() == 1 ? *recorded.begin() : recorded);
    }
  } catch (const Unreadable& problem) {
    answers = '[' + std::string(problem.what()) + ']';
  }
  shorten(answers, note_bytes_max);
  std::string node = stored.continued_on(thread.branch);
  shorten(node, label_bytes_max);
  if (!answers.empty()) thread.notes.push_back("The recorded answer is " + answers + '.');
  if (!node.empty()) {
    thread.notes.push_back("A run on " + node +
                           " may have started the approved step. If that run has stopped, the "
                           "adapter lists the step as stalled.");
  } else if (!answers.empty()) {
    thread.notes.emplace_back("The approved step has not started. A later run can continue it.");
  }
}

std::vector<StateValue> channel_values(const Checkpoints& stored, const json& values,
                                       const std::string& messages) {
  std::vector<StateValue> state;
  std::string next;
  for (auto channel = values.begin(); values.is_object() && channel != values.end(); ++channel) {
    const std::string& name = channel.key();
    if (name.starts_with(trigger_prefix)) {
      next += (next.empty() ? "" : ", ") + name.substr(trigger_prefix.size());
    } else if (name != messages && !name.starts_with("__pregel") &&
               state.size() < channels_shown_max) {
      std::string& text = state.emplace_back(StateValue{name, ""}).text;
      stored.append_text(*channel, text, note_bytes_max);
      shorten(text, note_bytes_max);
    }
  }
  shorten(next, note_bytes_max);
  if (!next.empty()) state.insert(state.begin(), {"next nodes", next});
  return state;
}

std::int64_t checkpoint_time(const Checkpoints& stored, const std::string& id) try {
  return time_ms_of(member_of(member_of(stored.record(id), "checkpoint"), "ts"));
} catch (const Unreadable&) {
  return 0;
}

std::vector<Branch> abandoned_branches(const Checkpoints& stored) try {
  const std::vector<std::string> ends = stored.ends();
  std::vector<Branch> branches;
  for (const std::string& id : stored.recent_leaves()) {
    if (std::ranges::count(ends, id) == 0)
      branches.push_back({id, checkpoint_time(stored, id), true});
  }
  return branches;
} catch (const Unreadable&) {
  return {};  // without all parents, any checkpoint could look abandoned
}

void read_checkpoint(Source& source, const Checkpoints& stored, Thread& thread) {
  const json record = stored.record(thread.branch);
  const json& values = member_of(record, "values");
  const std::string channel = message_channel(stored, values);
  thread.state = [stored, values, channel] { return channel_values(stored, values, channel); };

  const std::vector<json> entries = stored.entries(thread.branch);
  add_unfinished_tasks(stored, entries, thread);
  add_approval_state(stored, thread);

  std::vector<json> refs;
  if (values.contains(channel)) {
    stored.append_elements(member_of(values, channel), refs);
  } else if (member_of(member_of(record, "checkpoint"), "channel_versions").contains(channel)) {
    refs = replay_writes(source, stored, record, channel, thread);
  }
  append_written(stored, entries, channel, json(), refs);  // of tasks that have finished
  thread.units = refs.size();
  thread.messages_in = [stored, refs = std::move(refs)](std::size_t index) {
    return std::vector{langchain_message(stored.value(refs[index]))};
  };
}

std::optional<Thread> read_langgraph(Source& source, const Checkpoints& stored,
                                     const std::string& branch) {
  Thread thread;
  for (const std::string& id : stored.ends())
    thread.branches.push_back({id, checkpoint_time(stored, id)});
  if (branch.empty() ? thread.branches.empty() : !stored.contains(branch)) return std::nullopt;
  thread.branch = branch.empty() ? thread.branches.front().id : branch;
  thread.time_ms = checkpoint_time(stored, thread.branch);
  thread.abandoned_branches = [stored] { return abandoned_branches(stored); };
  try {
    read_checkpoint(source, stored, thread);
  } catch (const Unreadable& problem) {
    thread.notes.push_back("The checkpoint cannot be shown: " + std::string(problem.what()) + '.');
  }
  return thread;
}

}  // namespace

std::optional<Thread> read_python_langgraph(Source& source, const Path& path,
                                            const std::string& branch) {
  return read_langgraph(source, {source, Checkpoints::Language::python, path}, branch);
}

std::optional<Thread> read_typescript_langgraph(Source& source, const Path& path,
                                                const std::string& branch) {
  return read_langgraph(source, {source, Checkpoints::Language::typescript, path}, branch);
}

}  // namespace rejoin::node::threads
