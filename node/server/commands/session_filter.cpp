#include "server/commands/session_filter.h"

#include <algorithm>
#include <clocale>
#include <cstring>
#include <cwctype>
#include <nlohmann/json.hpp>
#include <utility>

#include "rejoin/crdt/json.h"
#include "server/requests/fields.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

constexpr std::size_t opening_turns = 4;  // among which a title is looked for
constexpr std::size_t snippet_bytes = 160;
constexpr std::size_t snippet_lead_bytes = 30;

// Letters of one or two bytes (Latin, Greek, Cyrillic, Armenian); each stays at its offset.
std::string in_lower_case(std::string_view text) {
  static const locale_t unicode = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  std::string lower(text);
  unsigned char all_bits = 0;
  for (char& c : lower) {
    all_bits |= static_cast<unsigned char>(c);
    c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  }
  if (all_bits < 0x80 || unicode == nullptr) return lower;
  for (std::size_t i = 0; i + 1 < lower.size(); ++i) {
    if ((lower[i] & 0xE0) != 0xC0) continue;
    const auto letter = static_cast<wint_t>((lower[i] & 0x1F) << 6 | (lower[i + 1] & 0x3F));
    const wint_t small = ::towlower_l(::towupper_l(letter, unicode), unicode);  // both sigmas
    if (small < 0x80 || small >= 0x800) continue;
    lower[i] = static_cast<char>(0xC0 | small >> 6);
    lower[i + 1] = static_cast<char>(0x80 | (small & 0x3F));
  }
  return lower;
}

// In linear time, whatever is looked for.
std::optional<std::size_t> find_in_any_case(std::string_view text, const std::string& lower) {
  const std::string all = in_lower_case(text);
  const void* found = ::memmem(all.data(), all.size(), lower.data(), lower.size());
  if (found == nullptr) return std::nullopt;
  return static_cast<std::size_t>(static_cast<const char*>(found) - all.data());
}

std::string as_recorded(const std::string& text) {
  const std::string quoted = json_text(text);
  return in_lower_case(quoted.substr(1, quoted.size() - 2));
}

// Spares most turns the parsing. Other writers may escape more than ours, or write no record.
bool may_hold(const Value& turn, const std::string& recorded) {
  const std::string_view text = turn.contents();
  return !text.starts_with('{') || find_in_any_case(text, recorded) ||
         text.find("\\u") != text.npos || text.find("\\/") != text.npos;
}

// Whole code points around a place.
std::string snippet(std::string_view text, std::size_t at = 0) {
  const auto boundary = [&](std::size_t i) {
    while (i < text.size() && (static_cast<unsigned char>(text[i]) & 0xC0) == 0x80) ++i;
    return std::min(i, text.size());
  };
  const std::size_t begin = boundary(at - std::min(at, snippet_lead_bytes));
  const std::size_t end = boundary(begin + snippet_bytes);
  std::string part = begin > 0 ? "…" : "";
  return part.append(text.substr(begin, end - begin)).append(end < text.size() ? "…" : "");
}

std::string words_of(const agent::Turn& turn) {
  std::string words = turn.content.value_or("");
  for (const agent::ToolCall& call : turn.tool_calls) {
    words.append("\n").append(call.name).append("\n").append(call.arguments);
  }
  return words;
}

// What the user said first; or anybody.
std::string title_of(const std::vector<Value>& turns) {
  for (std::size_t i = 0; i < std::min(turns.size(), opening_turns); ++i) {
    const agent::Turn turn = agent::decode_turn(turns[i]);
    if (turn.role == agent::Role::user) return snippet(words_of(turn));
  }
  return turns.empty() ? "" : snippet(words_of(agent::decode_turn(turns.front())));
}

}  // namespace

SessionFilter::SessionFilter(const Fields& fields)
    : text_(in_lower_case(fields.text("text"))),
      tool_(fields.text("tool")),
      since_ms_(fields.integer("since_ms")),
      recorded_text_(as_recorded(text_)),
      recorded_tool_(as_recorded(tool_)) {
  const std::string& step = fields.text("step");
  if (!step.empty()) step_ = require(agent::parse_step_status(step));
}

SessionFilter::Copy SessionFilter::copy(const MapView& sessions, const std::string& id) const {
  const MapView map = sessions.map(id);
  const agent::SessionView session(map);
  const ListView turns = map.list(agent::turns_list);
  Copy copy{id, turns.size()};
  if (!text_.empty() || !tool_.empty() || copy.turn_count <= opening_turns) {
    copy.turns = turns.values();
  } else {
    for (std::size_t i = 0; i < opening_turns; ++i) copy.turns.push_back(*turns.at(i));
    copy.turns.push_back(*turns.at(copy.turn_count - 1));
  }
  if (!text_.empty()) {
    for (const auto& [name, value] : session.preferences().all()) {
      if (value.is_string()) copy.preferences.push_back(value);
    }
  }
  if (step_) {
    copy.has_step =
        std::ranges::count(session.workflow().steps(), *step_, &agent::WorkflowStep::status) > 0;
  }
  return copy;
}

json SessionFilter::find_text(const Copy& session) const {
  for (std::size_t i = 0; i < session.turns.size(); ++i) {
    if (!may_hold(session.turns[i], recorded_text_)) continue;
    const agent::Turn turn = agent::decode_turn(session.turns[i]);
    const std::string words = words_of(turn);
    if (const auto at = find_in_any_case(words, text_)) {
      return {{"turn", i}, {"text", snippet(words, *at)}};
    }
    if (find_in_any_case(turn.author, text_)) {
      return {{"turn", i}, {"text", snippet(turn.author + ": " + words)}};
    }
  }
  for (const Value& value : session.preferences) {
    if (const auto at = find_in_any_case(value.as_string(), text_)) {
      return {{"text", snippet(value.as_string(), *at)}};
    }
  }
  return nullptr;
}

bool SessionFilter::calls_tool(const Copy& session) const {
  return std::ranges::any_of(session.turns, [&](const Value& turn) {
    return may_hold(turn, recorded_tool_) && std::ranges::count(agent::decode_turn(turn).tool_calls,
                                                                tool_, &agent::ToolCall::name) > 0;
  });
}

json SessionFilter::judge(const Copy& session) const {
  if (!session.has_step || (!tool_.empty() && !calls_tool(session))) return nullptr;
  json match;
  if (!text_.empty()) {
    match = find_text(session);
    if (match.is_null() && !find_in_any_case(session.id, text_)) return nullptr;
  }
  const std::uint64_t time_ms =
      session.turns.empty() ? 0 : agent::decode_turn(session.turns.back()).time_millis;
  if (std::cmp_less(time_ms, since_ms_)) return nullptr;
  return {{"id", session.id},
          {"title", title_of(session.turns)},
          {"turns", session.turn_count},
          {"time_ms", time_ms},
          {"match", std::move(match)}};
}

}  // namespace rejoin::node
