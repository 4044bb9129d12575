#include "redis/collections/stream.h"

#include <charconv>

namespace rejoin::node::redis {

namespace {

constexpr std::string_view stream_entries = "entries";
constexpr std::size_t id_part_digits = 20;
constexpr std::size_t padded_id_size = 2 * id_part_digits + 1;

std::optional<std::uint64_t> parse_unsigned(std::string_view text) {
  // Redis accepts leading spaces and a plus sign in the parts of an ID.
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  if (text.starts_with('+')) text.remove_prefix(1);
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

std::string padded(StreamId id) {
  const auto part = [](std::uint64_t number) {
    const std::string digits = std::to_string(number);
    return std::string(id_part_digits - digits.size(), '0') + digits;
  };
  return part(id.millis) + '-' + part(id.sequence);
}

// Other interfaces can write anything, which then reads as 0-0.
StreamId id_at_start_of(const Value& text) {
  return StreamId::parse(text.contents().substr(0, padded_id_size)).value_or(StreamId());
}

// Netstrings, as in "4:role,4:user,".
std::string join_words(std::span<const std::string_view> words) {
  std::string text;
  for (const std::string_view word : words) {
    text.append(std::to_string(word.size())).append(":").append(word).append(",");
  }
  return text;
}

std::vector<std::string> split_words(std::string_view text) {
  std::vector<std::string> words;
  for (std::size_t colon = text.find(':'); colon != std::string_view::npos;
       colon = text.find(':')) {
    const std::optional<std::uint64_t> size = parse_unsigned(text.substr(0, colon));
    text.remove_prefix(colon + 1);
    if (!size || *size >= text.size()) break;
    words.emplace_back(text.substr(0, *size));
    text.remove_prefix(*size + 1);
  }
  return words;
}

}  // namespace

std::optional<StreamId> StreamId::parse(std::string_view text, std::uint64_t default_sequence) {
  const std::size_t dash = text.find('-');
  const std::optional<std::uint64_t> first = parse_unsigned(text.substr(0, dash));
  const std::optional<std::uint64_t> second =
      dash == std::string_view::npos ? default_sequence : parse_unsigned(text.substr(dash + 1));
  if (!first || !second) return std::nullopt;
  return StreamId{*first, *second};
}

std::string StreamId::to_string() const {
  return std::to_string(millis) + '-' + std::to_string(sequence);
}

std::optional<StreamId> StreamId::next() const {
  if (*this == max()) return std::nullopt;
  return StreamId{sequence == UINT64_MAX ? millis + 1 : millis, sequence + 1};
}

std::optional<StreamId> StreamId::previous() const {
  if (*this == StreamId()) return std::nullopt;
  return StreamId{sequence == 0 ? millis - 1 : millis, sequence - 1};
}

StreamView::StreamView(const MapView& stream)
    : stream_(stream), order_(stream.map(stream_entries), Type::reg) {}

StreamId StreamView::last_id() const {
  return id_at_start_of(stream_.reg(stream_marker, Type::max_register).get().value_or(Value()));
}

Positions StreamView::between(StreamId min, StreamId max) const {
  if (min > max) return {};
  const std::optional<StreamId> end = max.next();
  return {order_.lower_bound(padded(min)), end ? order_.lower_bound(padded(*end)) : size()};
}

std::vector<StreamEntry> StreamView::entries(Positions positions) const {
  const MapView all = stream_.map(stream_entries);
  std::vector<StreamEntry> found;
  for (const Value& name : order_.range(positions.first, positions.last)) {
    const Value words = all.reg(name.contents()).get().value_or(Value());
    found.push_back({id_at_start_of(name), split_words(words.contents())});
  }
  return found;
}

void append_entry(MapRef stream, StreamId id, std::span<const std::string_view> words) {
  const std::string name = padded(id);
  check(stream.reg(stream_marker, Type::max_register).set(name));
  check(stream.map(stream_entries)
            .reg(name + '.' + stream.self().to_string())
            .set(to_value(join_words(words))));
}

void remove_entries(MapRef stream, Positions positions) {
  MapRef all = stream.map(stream_entries);
  for (const Value& name : KeyOrder(all, Type::reg).range(positions.first, positions.last)) {
    check(all.reg(name.contents()).clear());
  }
}

void set_last_id(MapRef stream, StreamId id) {
  RegisterRef last = stream.reg(stream_marker, Type::max_register);
  check(last.clear());  // the new ID may be smaller
  check(last.set(padded(id)));
}

}  // namespace rejoin::node::redis
