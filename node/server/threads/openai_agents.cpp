// Sessions of the OpenAI Agents SDK. The layouts are in python/rejoin/openai_agents/_entries.py and
// typescript/src/openai-agents/entries.ts.
#include "server/threads/adapters.h"
#include "server/threads/content.h"

namespace rejoin::node::threads {

namespace {

using nlohmann::json;

Message openai_message(const json& stored) {
  // The TypeScript SDK wraps the items of hosted tools.
  const json& wrapped = member_of(stored, "providerData");
  const bool is_wrapped = string_in(stored, "type") == "hosted_tool_call";
  const auto field = [&](std::string_view key) -> const json& {
    const json& inner = member_of(wrapped, key);
    return is_wrapped && !inner.is_null() ? inner : member_of(stored, key);
  };
  const bool has_only_name = is_wrapped && string_in(wrapped, "type").empty();
  const std::string& type = string_of(field(has_only_name ? "name" : "type"));
  const std::string& name = string_of(field("name"));
  const std::string& call = string_of(either_member(stored, "call_id", "callId"));

  if (const std::string& role = string_in(stored, "role"); !role.empty())
    return {.role = role, .text = content_text(field("content"))};
  if (type == "mcp_approval_request") {
    return {.role = "assistant",
            .calls = {{string_of(field("id")), name, display_text(field("arguments")), true}}};
  }
  if (type == "mcp_approval_response") {
    std::string text = field("approve") == true ? "approved" : "rejected";
    append_line(text, string_of(field("reason")));
    return {.role = "user", .text = text, .answers = string_of(field("approval_request_id"))};
  }
  if (type.ends_with("_output") || type.ends_with("_result")) {
    return {.role = "tool",
            .text = content_text(field("output")),
            .name = name,
            .answers = call.empty() ? string_of(field("id")) : call};
  }
  if (!call.empty() || type.ends_with("_call") || is_wrapped) {
    Message message{.role = "assistant", .text = content_text(field("output"))};
    ToolCall& made = message.calls.emplace_back(ToolCall{call, name.empty() ? type : name, ""});
    for (const char* key : {"arguments", "input", "action", "operation", "queries", "code"})
      append_line(made.arguments, display_text(field(key)));
    return message;
  }
  if (type == "reasoning") {
    const std::string text = content_text(either_member(stored, "summary", "content"));
    return {.role = "assistant", .text = "[reasoning] " + text};
  }
  if (type == "compaction") return {.role = "summary", .text = "[encrypted by the provider]"};
  return {.role = "event", .text = display_text(stored)};
}

std::optional<Thread> read_items(Source& source, const Path& list, const std::string& branch,
                                 bool has_envelope) {
  Thread thread{.units = source.size(list)};
  if (thread.units == 0 || !branch.empty()) return std::nullopt;
  thread.messages_in = [&source, list, has_envelope](std::size_t index) {
    // Python's tag is a duplicate key, of which the parser keeps the last value.
    const json entry = source.json_in(source.element(list, index));
    return std::vector{openai_message(has_envelope ? member_of(entry, "item") : entry)};
  };
  return thread;
}

}  // namespace

std::optional<Thread> read_python_openai(Source& source, const Path& path,
                                         const std::string& branch) {
  return read_items(source, path, branch, false);
}

std::optional<Thread> read_typescript_openai(Source& source, const Path& path,
                                             const std::string& branch) {
  return read_items(source, path.child(Type::list, "items"), branch, true);
}

}  // namespace rejoin::node::threads
