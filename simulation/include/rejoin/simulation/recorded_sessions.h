// Sessions of agents, to be played again: read from JSONL, plain or compressed.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/agent/turn.h"
#include "rejoin/crdt/result.h"

namespace rejoin::simulation {

struct RecordedSession {
  std::string id;
  std::string user;  // task.user_id, where the line has one
  std::vector<agent::Turn> turns;
};

// Text of a file, decompressed if need be. `malformed` also when it is empty; other errors as those
// of node::read_input().
Result<std::string> read_sessions_text(const std::string& file);

// One JSON object a line: `session` (unique), `turns` (each `role`, `content` or null, for
// assistants `tool_calls` as chat APIs write them, for tools `tool_call_id` and `name`), and
// optionally `task` with a `user_id`. Or as chat APIs export them: `messages` in the place of
// `turns`, an `id` or none, a `system` beside them, content in parts with calls and results of
// tools among them. Objects may take several lines each, or be one array. Other fields and empty
// lines are passed over; reads at most `sessions_max` sessions. `malformed` names `source`, line
// and turn where the text is not of this form.
Result<std::vector<RecordedSession>> parse_sessions(std::string_view text,
                                                    const std::string& source,
                                                    std::size_t sessions_max);

// Those of a file that have turns; `malformed` when there are none.
struct RecordedSessions {
  static Result<RecordedSessions> read(const std::string& path);

  std::vector<RecordedSession> all;
};

}  // namespace rejoin::simulation
