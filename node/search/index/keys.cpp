#include "search/index/keys.h"

#include <bit>
#include <cmath>
#include <cstdint>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hash.h"

namespace rejoin::node::search {
namespace {

constexpr char element_mark = '\xFF';  // does not occur in UTF-8
constexpr int position_bytes = 4;

void append_big_endian(std::string& bytes, std::uint64_t number, int count) {
  for (int i = count - 1; i >= 0; --i) bytes += static_cast<char>(number >> (8 * i));
}

// An integer is the nearest double and its distance from that, so all numbers compare exactly.
void append_number(std::string& term, double number, std::int64_t distance) {
  const auto bits = std::bit_cast<std::uint64_t>(number == 0 ? 0.0 : number);
  constexpr std::uint64_t sign = std::uint64_t{1} << 63;
  term += 'n';
  append_big_endian(term, (bits & sign) != 0 ? ~bits : bits | sign, 8);
  append_big_endian(term, static_cast<std::uint64_t>(distance + 0x8000), 2);
}

void append_integer(std::string& term, std::int64_t integer) {
  const auto nearest = static_cast<double>(integer);
  const std::int64_t distance =
      nearest >= 0x1p63 ? integer - INT64_MAX - 1 : integer - static_cast<std::int64_t>(nearest);
  append_number(term, nearest, distance);
}

}  // namespace

Range Range::with_prefix(const std::string& prefix) {
  std::string high = prefix.substr(0, prefix.find_last_not_of('\xFF') + 1);
  if (high.empty()) return {prefix, "\xFF\xFF"};
  ++high.back();
  return {prefix, high};
}

void append_escaped(std::string& key, std::string_view name) {
  for (const char c : name) {
    const bool is_special = c == '\0' || c == '\1';
    if (is_special) key += '\1';
    key += is_special ? static_cast<char>(c + 1) : c;
  }
}

void append_name(std::string& key, std::string_view name) {
  append_escaped(key, name);
  key += '\0';
}

void append_position(std::string& key, std::size_t position) {
  key += element_mark;
  append_big_endian(key, position, position_bytes);
}

Place Place::of_key(std::string_view key) {
  Place place;
  std::string name;
  for (std::size_t i = 0; i < key.size(); ++i) {
    if (key[i] == element_mark) {
      std::size_t position = 0;
      for (const char c : key.substr(i + 1))
        position = position << 8 | static_cast<std::uint8_t>(c);
      place.position = position;
      break;
    }
    if (key[i] == '\0') {
      place.names.push_back(name);
      name.clear();
    } else if (key[i] == '\1' && i + 1 < key.size()) {
      name += static_cast<char>(key[++i] - 1);
    } else {
      name += key[i];
    }
  }
  return place;
}

std::string Place::key() const {
  std::string key;
  for (const std::string& name : names) append_name(key, name);
  if (position) append_position(key, *position);
  return key;
}

std::string Place::text() const {
  constexpr std::size_t type_bytes = std::string_view("/map:").size();
  std::string text;
  for (const std::string& name : names) {
    const std::string step = Path().map(name).to_string();
    text.append("/").append(step, name.empty() ? 1 : type_bytes);  // an empty name needs its type
  }
  return text;
}

Path Place::as_maps() const {
  std::vector<Step> steps;
  steps.reserve(names.size());
  for (const std::string& name : names) steps.push_back({Type::map, Value(name)});
  return Path(std::move(steps));
}

std::string field_prefix(std::string_view field) {
  std::string prefix;
  append_name(prefix, field);
  return prefix;
}

std::string term_of(std::string_view field, const Value& value) {
  std::string term = field_prefix(field);
  if (value.is_null()) {
    term += '0';
  } else if (value.is_bool()) {
    append_integer(term, value.as_bool() ? 1 : 0);
  } else if (value.is_integer()) {
    append_integer(term, value.as_integer());
  } else if (value.is_real()) {
    if (std::isnan(value.as_real())) return {};
    append_number(term, value.as_real(), 0);
  } else {
    const std::string_view contents = value.contents();
    term += value.is_string() ? 's' : 'x';
    append_escaped(term, contents.substr(0, ordered_bytes_max));
    if (contents.size() > ordered_bytes_max) term += hash_bytes(contents).to_string();
    term += '\0';
  }
  return term;
}

Range kind_range(std::string_view term) {
  return Range::with_prefix(std::string(term.substr(0, term.find('\0') + 2)));
}

std::string pack_terms(std::span<const std::string> terms) {
  std::string packed;
  Writer out(packed);
  for (const std::string& term : terms) out.bytes(term);
  return packed;
}

std::vector<std::string_view> unpack_terms(std::string_view packed) {
  std::vector<std::string_view> terms;
  terms.reserve(16);
  for (Reader in(packed); in.ok() && !in.at_end();) terms.push_back(in.bytes(packed.size()));
  return terms;
}

}  // namespace rejoin::node::search
