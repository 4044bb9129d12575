// A conversation of any agent framework, reduced to text.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/threads/source.h"

namespace rejoin::node::threads {

inline constexpr std::size_t label_bytes_max = 200;  // of an ID, name or role
inline constexpr std::size_t note_bytes_max = 4000;  // of a note or a value of the state
inline constexpr std::size_t text_bytes_max = std::size_t{1} << 20;

struct ToolCall {
  std::string id;
  std::string name;
  std::string arguments;
  bool is_approval = false;  // it asks a person, not a tool
};

struct Message {
  std::string role = {};
  std::string text = {};
  std::string name = {};  // of the agent or tool
  std::string id = {};
  std::int64_t time_ms = 0;
  std::vector<ToolCall> calls = {};
  std::string answers = {};               // the ID of a call
  std::vector<std::string> parents = {};  // IDs, if the layout records what a message follows
  // Set by read_page().
  std::string follows = {};  // its parent, if that is not the message before it
  std::uint64_t position = 0;
};

struct Branch {
  std::string id;
  std::int64_t time_ms = 0;
  bool is_abandoned = false;  // by an edit, a regeneration or time travel
};

struct StateValue {
  std::string name;
  std::string text;
};

struct Thread {
  std::int64_t time_ms = 0;
  std::vector<Branch> branches = {};
  std::string branch = {};                // the one that the rest describes
  std::vector<ToolCall> interrupts = {};  // approvals that are stored outside the messages
  std::vector<std::string> notes = {};    // failed tasks, and parts that cannot be shown
  // The messages are stored in `units` parts, which are decoded on demand. Throws Unreadable.
  std::size_t units = 0;
  std::function<std::vector<Message>(std::size_t unit)> messages_in = {};
  // Optional details, which a listing does not need.
  std::function<std::vector<StateValue>()> state = {};
  std::function<std::vector<Branch>()> abandoned_branches = {};
};

struct PageQuery {
  std::optional<std::uint64_t> before;  // a position; empty for the last page
  std::size_t limit = 0;
  std::size_t text_bytes = 0;  // longer texts are cut
};

struct Page {
  std::vector<Message> messages;         // oldest first
  std::optional<std::uint64_t> earlier;  // the `before` of the next page, if there is one
};

// Returns fewer than `limit` messages if they are large. A unit that cannot be decoded becomes a
// message with the role "unreadable".
Page read_page(Source& source, const Thread& thread, const PageQuery& query);

// The approval requests without an answer, and the tool calls without a result that follow the last
// message of the user.
std::vector<ToolCall> open_calls(const std::vector<Message>& messages);

// Cuts the text between two characters, and appends how much is missing.
void shorten(std::string& text, std::size_t bytes_max);
void shorten(ToolCall& call, std::size_t bytes_max);

}  // namespace rejoin::node::threads
