#include "server/threads/thread.h"

#include <algorithm>

namespace rejoin::node::threads {

namespace {

// A position is a unit, followed by these bits for the index of a message in it.
constexpr unsigned index_bits = 20;
constexpr std::size_t page_bytes_max = std::size_t{4} << 20;
constexpr std::size_t page_work_max = std::size_t{32} << 20;

std::vector<Message> decode_unit(const Thread& thread, std::size_t unit) {
  try {
    return thread.messages_in(unit);
  } catch (const Unreadable& problem) {
    return {{.role = "unreadable", .text = problem.what()}};
  }
}

// Returns the bytes that remain.
std::size_t shorten_message(Message& message, std::size_t text_bytes) {
  shorten(message.text, text_bytes);
  std::size_t bytes = message.text.size();
  for (std::string* label : {&message.role, &message.name, &message.id, &message.answers}) {
    shorten(*label, label_bytes_max);
    bytes += label->size();
  }
  for (std::string& parent : message.parents) shorten(parent, label_bytes_max);
  for (ToolCall& call : message.calls) {
    shorten(call, text_bytes);
    bytes += sizeof call + call.id.size() + call.name.size() + call.arguments.size();
  }
  return sizeof message + bytes;
}

}  // namespace

void shorten(std::string& text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return;
  std::size_t end = bytes_max;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0) == 0x80) --end;
  text = text.substr(0, end) + "… [" + std::to_string(text.size() - end) + " more bytes]";
  text.shrink_to_fit();
}

void shorten(ToolCall& call, std::size_t bytes_max) {
  shorten(call.id, label_bytes_max);
  shorten(call.name, label_bytes_max);
  shorten(call.arguments, bytes_max);
}

Page read_page(Source& source, const Thread& thread, const PageQuery& query) {
  const std::uint64_t end = std::uint64_t{thread.units} << index_bits;
  const std::uint64_t before = std::min(query.before.value_or(end), end);
  const std::size_t work_before = source.work();
  std::size_t bytes = 0;
  Page page;
  std::vector<Message>& found = page.messages;  // newest first, until the end
  for (std::size_t unit = before == 0 ? 0 : ((before - 1) >> index_bits) + 1;
       unit-- > 0 && !page.earlier;) {
    std::vector<Message> messages = decode_unit(thread, unit);
    const std::uint64_t first = std::uint64_t{unit} << index_bits;
    for (std::size_t index = std::min<std::uint64_t>(messages.size(), before - first);
         index-- > 0 && !page.earlier;) {
      Message& message = messages[index];
      message.position = first + index;
      const bool is_full = found.size() >= query.limit || bytes > page_bytes_max;
      bytes += shorten_message(message, query.text_bytes);
      if (!found.empty() && !message.id.empty()) {
        const std::vector<std::string>& parents = found.back().parents;
        if (!parents.empty() && std::ranges::count(parents, message.id) == 0)
          found.back().follows = parents.front();
      }
      if (is_full) {
        page.earlier = message.position + 1;
      } else {
        found.push_back(std::move(message));
      }
    }
    if (!page.earlier && unit > 0 && source.work() - work_before > page_work_max)
      page.earlier = first;
  }
  std::ranges::reverse(found);
  return page;
}

std::vector<ToolCall> open_calls(const std::vector<Message>& messages) {
  std::vector<ToolCall> open;
  std::vector<std::string_view> answered;
  bool is_last_turn = true;
  for (auto message = messages.rbegin(); message != messages.rend(); ++message) {
    if (!message->answers.empty()) answered.emplace_back(message->answers);
    for (auto call = message->calls.rbegin(); call != message->calls.rend(); ++call) {
      if (!call->id.empty() && (call->is_approval || is_last_turn) &&
          std::ranges::find(answered, call->id) == answered.end()) {
        open.push_back(*call);
      }
    }
    if (message->role == "user" && message->answers.empty()) is_last_turn = false;
  }
  std::ranges::reverse(open);
  return open;
}

}  // namespace rejoin::node::threads
