// Transcripts of the Claude Agent SDK. The layout is in python/rejoin/claude_agent/_store.py. The
// branches of a session are its main transcript and those of its subagents.
#include "server/threads/adapters.h"
#include "server/threads/content.h"

namespace rejoin::node::threads {

namespace {

using nlohmann::json;

constexpr std::size_t subagents_max = 1000;

void add_claude_entry(const json& entry, std::vector<Message>& messages) {
  const std::string& type = string_in(entry, "type");
  const json& content = member_of(member_of(entry, "message"), "content");
  Message message{.role = type,
                  .text = content_text(content),
                  .id = string_in(entry, "uuid"),
                  .time_ms = time_ms_of(member_of(entry, "timestamp"))};
  if (content.is_null()) {
    if (message.id.empty()) return;  // bookkeeping, such as a title
    message.role = "event";
    message.name = type;
    message.text = content_text(either_member(entry, "content", "attachment"));
  }
  if (member_of(entry, "isCompactSummary") == true) message.role = "summary";

  shorten(message.id, label_bytes_max);  // it is copied to each result
  bool has_results = false;
  for (const json& block : elements_of(content)) {
    if (string_in(block, "type") == "tool_use") {
      message.calls.push_back({string_in(block, "id"), string_in(block, "name"),
                               display_text(member_of(block, "input"))});
    } else if (string_in(block, "type") == "tool_result") {
      has_results = true;
      messages.push_back({.role = "tool",
                          .text = content_text(member_of(block, "content")),
                          .id = message.id,
                          .time_ms = message.time_ms,
                          .answers = string_in(block, "tool_use_id")});
    }
  }
  // The results of parallel calls each follow their own call, which is not a fork.
  const std::string& parent = string_of(either_member(entry, "parentUuid", "logicalParentUuid"));
  if (!has_results && !parent.empty()) message.parents = {parent};
  if (!has_results || !message.text.empty()) messages.push_back(std::move(message));
}

}  // namespace

std::optional<Thread> read_claude(Source& source, const Path& path, const std::string& branch) {
  const Path main = path.map("main");
  const Value modified = source.cell(main, "mtime", Type::max_register);
  Thread thread{.time_ms = modified.is_integer() ? modified.as_integer() : 0};
  if (source.size(main.child(Type::list, "batches")) > 0)
    thread.branches.push_back({"main", thread.time_ms});
  for (const std::string& name : source.names(path.map("sub"), "", subagents_max))
    thread.branches.push_back({"sub/" + name});
  if (thread.branches.empty()) return std::nullopt;

  thread.branch = branch.empty() ? thread.branches.front().id : branch;
  const bool is_subagent = thread.branch.starts_with("sub/");
  if (!is_subagent && thread.branch != "main") return std::nullopt;
  const Path transcript = is_subagent ? path.map("sub").map(thread.branch.substr(4)) : main;
  const Path batches = transcript.child(Type::list, "batches");
  thread.units = source.size(batches);
  if (thread.units == 0) return std::nullopt;
  thread.messages_in = [&source, batches](std::size_t index) {
    const json batch = source.json_in(source.element(batches, index));
    std::vector<Message> messages;
    for (const json& entry : elements_of(member_of(batch, "entries")))
      add_claude_entry(entry, messages);
    return messages;
  };
  return thread;
}

}  // namespace rejoin::node::threads
