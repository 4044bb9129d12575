#include "server/state/tail.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <nlohmann/json.hpp>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/types/map.h"
#include "server/requests/fields.h"

namespace rejoin::node {

namespace {

constexpr std::size_t reported_positions_max = 256;
constexpr int digest_base = 36;

// Clients carry positions between nodes of different releases, so these digests must not change.
std::uint64_t digest_of_text(std::string_view text) {
  return text.empty() ? 0 : hash_bytes(text).low;
}

std::uint64_t digest_with_entry(std::uint64_t digest, const Value& entry) {
  std::string bytes;
  Writer out(bytes);
  entry.encode(out);
  return hash_bytes(bytes, digest).low;
}

template <class Number>
bool parse_whole_number(std::string_view text, Number& number, int base) {
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  return error == std::errc() && stop == text.data() + text.size();
}

}  // namespace

std::size_t Appended::bytes() const {
  if (const auto* text = std::get_if<std::string>(&content)) return text->size();
  std::size_t total = 0;
  for (const Value& entry : std::get<1>(content)) total += sizeof entry + entry.contents().size();
  return total;
}

nlohmann::json Appended::to_json() const {
  nlohmann::json line;
  if (const auto* text = std::get_if<std::string>(&content)) {
    line["append"] = *text;
  } else {
    nlohmann::json& entries = line["append"] = nlohmann::json::array();
    for (const Value& entry : std::get<1>(content)) entries.push_back(value_to_json(entry));
  }
  if (keep) line["keep"] = *keep;
  line["position"] = position;
  return line;
}

std::string Tail::Position::to_string() const {
  if (length == 0) return "0";
  std::array<char, 16> digits{};
  char* end = std::to_chars(digits.begin(), digits.end(), digest, digest_base).ptr;
  return std::to_string(length) + '.' + std::string(digits.data(), end);
}

Tail::Tail(const NamedPath& path, std::string_view position)
    : parent_(path.path().parent()), is_log_(path.path().type() == Type::log) {
  if ((!is_log_ && path.path().type() != Type::text) || !is_below_maps(path.path())) {
    refuse(ErrorCode::wrong_type,
           "a watch from a position needs a log or text below maps; specify its type, as in "
           "/answers/text:a1",
           path.text());
  }
  name_ = path.path().steps().back().key.as_string();
  Position& start = reported_.emplace_back();
  if (position == "0") return;
  const std::size_t dot = position.find('.');
  if (dot == std::string_view::npos ||
      !parse_whole_number(position.substr(0, dot), start.length, 10) || start.length == 0 ||
      !parse_whole_number(position.substr(dot + 1), start.digest, digest_base)) {
    refuse(ErrorCode::invalid_argument,
           R"("position" must be "0" or a position that a watch has reported)");
  }
}

bool Tail::is_ahead_of(const Document& document) const {
  const MapView parent = document.root().at(parent_);
  return reported_.back().length > (is_log_ ? parent.log(name_).size() : parent.text(name_).size());
}

std::optional<Appended> Tail::advance(const Document& document) {
  const MapView parent = document.root().at(parent_);
  if (!is_log_) return advance_text(parent.text(name_));
  std::optional<Appended> appended = advance_log(parent.log(name_));
  last_look_ = document.clock_with_retired();
  return appended;
}

// Drops the positions that are no prefix of the content. If there were any, returns how many
// elements the client keeps.
template <class DigestOf>
std::optional<std::size_t> Tail::rewind(std::size_t length, const DigestOf& digest_of) {
  const auto matches = [&](const Position& position) {
    return position.length <= length && digest_of(position.length) == position.digest;
  };
  if (matches(reported_.back())) return std::nullopt;
  reported_.erase(std::ranges::partition_point(reported_, matches), reported_.end());
  if (reported_.empty()) reported_.emplace_back();
  return reported_.back().length;
}

std::optional<Appended> Tail::report(Position end, Appended appended) {
  if (end != reported_.back()) {
    reported_.push_back(end);
    if (reported_.size() > reported_positions_max) reported_.pop_front();
  } else if (!appended.keep) {
    return std::nullopt;
  }
  appended.position = position();
  return appended;
}

std::optional<Appended> Tail::advance_text(const TextView& text) {
  const auto digest_of = [&](std::size_t length) { return digest_of_text(*text.slice(0, length)); };
  const std::size_t length = text.size();
  const std::optional<std::size_t> keep = rewind(length, digest_of);
  const std::size_t from = reported_.back().length;
  return report({length, digest_of(length)}, {keep, *text.slice(from, length - from), ""});
}

// Empty if the log has changed in any other way.
std::optional<std::vector<Value>> Tail::appended_since_last_look(const LogView& log) const {
  if (!last_look_) return std::nullopt;
  std::vector<rejoin::LogEntry> added = log.entries_since(*last_look_);
  const std::size_t from = reported_.back().length;
  // The size shows that no entry is gone, and the first new one that none was inserted earlier.
  if (log.size() != from + added.size()) return std::nullopt;
  if (!added.empty() && log.at(from)->dot != added.front().dot) return std::nullopt;
  std::vector<Value> values;
  values.reserve(added.size());
  for (rejoin::LogEntry& entry : added) values.push_back(std::move(entry.value));
  return values;
}

std::optional<Appended> Tail::advance_log(const LogView& log) {
  if (auto added = appended_since_last_look(log)) {
    Position end{log.size(), reported_.back().digest};
    for (const Value& entry : *added) end.digest = digest_with_entry(end.digest, entry);
    return report(end, {std::nullopt, *std::move(added), ""});
  }
  std::vector<Value> entries = log.values();
  std::vector<std::uint64_t> digests{0};
  for (const Value& entry : entries) digests.push_back(digest_with_entry(digests.back(), entry));
  const Position end{entries.size(), digests.back()};
  const auto keep = rewind(end.length, [&](std::size_t length) { return digests[length]; });
  entries.erase(entries.begin(),
                entries.begin() + static_cast<std::ptrdiff_t>(reported_.back().length));
  return report(end, {keep, std::move(entries), ""});
}

}  // namespace rejoin::node
