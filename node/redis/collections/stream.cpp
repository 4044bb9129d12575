#include "redis/collections/stream.h"

#include <algorithm>
#include <charconv>

#include "rejoin/crdt/types/large_values.h"
#include "rejoin/crdt/types/map_walk.h"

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
StreamId id_at_start_of(std::string_view text) {
  return StreamId::parse(text.substr(0, padded_id_size)).value_or(StreamId());
}

__extension__ using Wide = unsigned __int128;
Wide wide(StreamId id) { return Wide{id.millis} << 64 | id.sequence; }
StreamId narrow(Wide id) {
  return {static_cast<std::uint64_t>(id >> 64), static_cast<std::uint64_t>(id)};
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
    : stream_(stream),
      entries_(stream.map(stream_entries)),
      order_(entries_, Type::reg),
      is_paged_(is_read_in_pages(entries_)) {}

std::size_t StreamView::size() const { return is_paged_ ? cells_below(entries_) : order_.size(); }

StreamId StreamView::last_id() const {
  const Value last = stream_.reg(stream_marker, Type::max_register).get().value_or(Value());
  return id_at_start_of(last.contents());
}

Positions StreamView::between(StreamId min, StreamId max) const {
  if (min > max) return {};
  const std::optional<StreamId> end = max.next();
  return {order_.lower_bound(padded(min)), end ? order_.lower_bound(padded(*end)) : size()};
}

EntryNames StreamView::names_at(Positions positions) const {
  EntryNames names;
  for (const Value& name : order_.range(positions.first, positions.last)) {
    names.emplace_back(name.contents());
  }
  return names;
}

EntryNames StreamView::first(StreamId min, StreamId max, std::size_t count) const {
  if (!is_paged_) {
    const Positions all = between(min, max);
    return names_at({all.first, all.first + std::min(count, all.size())});
  }
  constexpr std::size_t page_names_max = 256;
  const std::string end = padded(max) + '\xff';
  EntryNames names;
  std::string from = padded(min);
  for (std::size_t page_names = 2; names.size() < count; page_names *= 2) {
    page_names = std::min({page_names, page_names_max, count - names.size()});
    const std::vector<Child> page = children_from(entries_, "", from, page_names);
    for (const Child& child : page) {
      if (child.name > end) return names;
      if (child.type == Type::reg) names.push_back(child.name);
    }
    if (page.size() < page_names) break;
    from = page.back().name + '\0';
  }
  return names;
}

// The store is read only forwards. So this reads windows of growing size, from the end.
EntryNames StreamView::last(StreamId min, StreamId max, std::size_t count) const {
  if (!is_paged_) {
    const Positions all = between(min, max);
    return names_at({all.last - std::min(count, all.size()), all.last});
  }
  constexpr std::size_t surplus_max = 64;  // of a window, which is otherwise halved
  const std::size_t window_max = std::max(count, count + surplus_max);
  const Wide lowest = wide(min);
  Wide end = wide(std::min(max, last_id()));
  EntryNames names;
  for (Wide width = Wide{1} << 64; names.size() < count && lowest <= end;) {
    const Wide begin = end - std::min(width - 1, end - lowest);
    const EntryNames window =
        first(narrow(begin), narrow(end), begin == end ? SIZE_MAX : window_max);
    if (window.size() == window_max && begin < end) {
      // The last of these is a better lower bound than half of the window.
      width = std::max<Wide>(
          std::min((end - begin + 1) / 2, end - wide(id_at_start_of(window.back()))), 1);
      continue;
    }
    const auto taken = static_cast<std::ptrdiff_t>(std::min(window.size(), count - names.size()));
    names.insert(names.begin(), window.end() - taken, window.end());
    if (begin == lowest) break;
    end = begin - 1;
    width = std::max(width, width * 2);
  }
  return names;
}

std::vector<StreamEntry> StreamView::entries(const EntryNames& names) const {
  std::vector<StreamEntry> found;
  for (const std::string& name : names) {
    const Value words = entries_.reg(name).get().value_or(Value());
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

void remove_entry(MapRef stream, std::string_view name) {
  check(stream.map(stream_entries).reg(name).clear());
}

void set_last_id(MapRef stream, StreamId id) {
  RegisterRef last = stream.reg(stream_marker, Type::max_register);
  check(last.clear());  // the new ID may be smaller
  check(last.set(padded(id)));
}

}  // namespace rejoin::node::redis
