#include "rejoin/crdt/path.h"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <optional>

#include "cells/effect.h"
#include "cells/element_key.h"
#include "cells/key_limit.h"
#include "cells/mark_codec.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/hex.h"
#include "rejoin/crdt/id.h"
#include "rejoin/crdt/limits.h"

namespace rejoin {
namespace {

// By number, from 1.
constexpr std::array<std::string_view, 18> type_names = {"",
                                                         "map",
                                                         "list",
                                                         "set",
                                                         "remove_wins_set",
                                                         "register",
                                                         "multi_register",
                                                         "max_register",
                                                         "min_register",
                                                         "counter",
                                                         "enable_flag",
                                                         "disable_flag",
                                                         "element",
                                                         "text",
                                                         "bounded_counter",
                                                         "log",
                                                         "tree",
                                                         "sorted_set"};

constexpr std::array<std::string_view, 6> kind_names = {"null", "boolean", "integer",
                                                        "real", "string",  "bytes"};

// True for the types below which there is nothing but elements.
bool has_elements(Type type) {
  return type == Type::set || type == Type::remove_wins_set || type == Type::text;
}

void append_escaped(std::string& text, std::string_view name) {
  for (const char c : name) {
    const auto byte = static_cast<std::uint8_t>(c);
    if (c == '/' || c == ':' || c == '%' || byte < 0x20 || byte == 0x7F) {
      text += '%' + to_hex({&c, 1}, upper_hex);
    } else {
      text += c;
    }
  }
}

std::optional<std::string> unescape(std::string_view text) {
  std::string name;
  name.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      name += text[i];
      continue;
    }
    std::uint8_t byte = 0;
    if (!from_hex(text.substr(i + 1, 2), {&byte, 1})) return std::nullopt;
    name += static_cast<char>(byte);
    i += 2;
  }
  return name;
}

template <class Number>
void append_number(std::string& text, Number v, int base) {
  char buffer[32];
  text.append(buffer, std::to_chars(buffer, buffer + sizeof buffer, v, base).ptr);
}

template <class Number>
bool parse_number(std::string_view text, Number& v, int base) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), v, base);
  return error == std::errc() && end == text.data() + text.size();
}

void append_key(std::string& text, const Value& key) {
  if (key.is_string()) return append_escaped(text, key.as_string());
  text.append(kind_names[static_cast<std::size_t>(key.kind())]).append(":");
  switch (key.kind()) {
    case Value::Kind::null:
    case Value::Kind::string:
      return;
    case Value::Kind::boolean:
      text += key.as_bool() ? "true" : "false";
      return;
    case Value::Kind::integer:
      return append_number(text, key.as_integer(), 10);
    case Value::Kind::real: {
      const double v = key.as_real();
      if (v == v) {
        char buffer[32];
        text.append(buffer, std::to_chars(buffer, buffer + sizeof buffer, v).ptr);
      } else {  // the bits of a NaN are part of its identity
        text += "0x";
        append_number(text, std::bit_cast<std::uint64_t>(v), 16);
      }
      return;
    }
    case Value::Kind::bytes:
      text += to_hex(key.as_bytes(), upper_hex);
      return;
  }
}

// The key of an element that is no string, from its kind and text.
std::optional<Value> parse_key(std::string_view kind, std::string_view text) {
  if (kind == "null") return text.empty() ? std::optional<Value>(Value()) : std::nullopt;
  if (kind == "boolean") {
    if (text == "true") return Value(true);
    return text == "false" ? std::optional<Value>(Value(false)) : std::nullopt;
  }
  if (kind == "integer") {
    std::int64_t v = 0;
    return parse_number(text, v, 10) ? std::optional<Value>(Value(v)) : std::nullopt;
  }
  if (kind == "real") {
    if (text.starts_with("0x")) {
      std::uint64_t bits = 0;
      if (!parse_number(text.substr(2), bits, 16)) return std::nullopt;
      return Value(std::bit_cast<double>(bits));
    }
    double v = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), v);
    if (error != std::errc() || end != text.data() + text.size() || v != v) return std::nullopt;
    return Value(v);
  }
  if (kind == "bytes") {
    std::string bytes(text.size() / 2, '\0');
    if (from_hex(text, {reinterpret_cast<std::uint8_t*>(bytes.data()), bytes.size()}))
      return Value::bytes(bytes);
  }
  return std::nullopt;
}

// One step of a path's text, below a map or set of type `above`.
Result<Step> parse_step(std::string_view text, Type above, Type untyped) {
  const auto wrong = [&](std::string message) {
    return make_error(ErrorCode::invalid_argument, std::move(message), std::string(text));
  };
  Step step;
  step.type = has_elements(above) ? Type::element : above == Type::tree ? Type::map : untyped;
  const bool below_sorted = above == Type::sorted_set;
  if (below_sorted) step.type = Type::counter;
  if (text.empty()) {
    return wrong("a path has an empty step; write the type before an empty name, as in \"map:\"");
  }
  std::string_view name = text;
  if (const std::size_t colon = text.find(':'); colon != std::string_view::npos) {
    Result<Type> type = parse_type(text.substr(0, colon));
    if (!type.ok()) return std::move(type).error();
    step.type = *type;
    name = text.substr(colon + 1);
  }
  const bool below_bounded = above == Type::bounded_counter;
  const bool below_list = above == Type::list;
  if (above == Type::counter) {
    if (step.type != Type::reg || name != set_to) {
      return wrong("the only child of a counter is the value it was set to (register:set)");
    }
  } else if (below_sorted) {
    if (step.type != Type::counter) return wrong("the members of a sorted set are counters");
  } else if (below_list) {
    if (step.type != Type::map) return wrong("only maps can be addressed below a list");
  } else if (above == Type::tree) {
    if (step.type != Type::map && step.type != Type::element) {
      return wrong(
          "only a node's properties (map) or position (element) can be addressed below a tree");
    }
  } else if (!has_elements(above) && !below_bounded && above != Type::map) {
    return wrong("a path cannot continue below type " + std::string(to_string(above)));
  } else if (below_bounded ? step.type != Type::counter && step.type != Type::reg
                           : has_elements(above) != (step.type == Type::element)) {
    return wrong(
        "an element must be below a set or text; counters and registers may be below a bounded "
        "counter; everything else must be below a map");
  }
  if (const std::size_t colon = name.find(':'); colon != std::string_view::npos) {
    std::optional<Value> key;
    if (has_elements(above) || below_bounded || below_list || below_sorted) {
      key = parse_key(name.substr(0, colon), name.substr(colon + 1));
    }
    if (!key) return wrong("a path step has an extra ':'; write it as %3A inside a name");
    step.key = *std::move(key);
  } else {
    std::optional<std::string> plain;
    if (name.find('%') != std::string_view::npos) {
      plain = unescape(name);
      if (!plain) return wrong("a '%' in a path is not followed by two hexadecimal digits");
      name = *plain;
    }
    if (!is_valid_utf8(name)) return wrong("a name in a path is not valid UTF-8");
    step.key = Value(name);
    if (above == Type::tree && name.empty()) return wrong("a tree node requires a name");
  }
  if (below_bounded && !(step.key.is_bytes() && step.key.contents().size() == sizeof(ReplicaId))) {
    return wrong("the children of a bounded counter are named by replica ids, as bytes:<32 hex>");
  }
  if (below_list && !(step.key.is_bytes() && step.key.contents().size() == element_key_bytes)) {
    return wrong("the elements of a list are named by their ids, as bytes:<48 hex>");
  }
  if (above == Type::text && !(step.key.is_bytes() && decode_mark_key(step.key.as_bytes()))) {
    return wrong("the elements of a text are its marks, named as bytes:<hex>");
  }
  if (const std::size_t limit = key_bytes_max_below(above); step.key.contents().size() > limit) {
    return make_error(ErrorCode::limit_exceeded,
                      "a name in a path is longer than " + std::to_string(limit) + " bytes",
                      std::string(text.substr(0, 64)) + "...");
  }
  return step;
}

}  // namespace

bool is_known_type(std::uint8_t number) { return number >= 1 && number < type_names.size(); }

std::string_view to_string(Type type) {
  REJOIN_ASSERT(is_known_type(static_cast<std::uint8_t>(type)));
  return type_names[static_cast<std::size_t>(type)];
}

Result<Type> parse_type(std::string_view name) {
  for (std::size_t i = 1; i < type_names.size(); ++i) {
    if (type_names[i] == name) return static_cast<Type>(i);
  }
  std::string known;
  for (std::size_t i = 1; i < type_names.size(); ++i) {
    known.append(i == 1 ? "" : ", ").append(type_names[i]);
  }
  return make_error(ErrorCode::invalid_argument, "unknown type; valid types: " + known,
                    std::string(name.substr(0, 64)));
}

Path Path::child(Type type, Value key) const {
  std::vector<Step> steps;
  steps.reserve(steps_.size() + 1);
  steps = steps_;
  steps.push_back(Step{type, std::move(key)});
  return Path(std::move(steps));
}

Path Path::parent() const {
  if (steps_.empty()) return *this;
  return Path(std::vector<Step>(steps_.begin(), steps_.end() - 1));
}

bool Path::starts_with(const Path& prefix) const {
  return prefix.steps_.size() <= steps_.size() &&
         std::equal(prefix.steps_.begin(), prefix.steps_.end(), steps_.begin());
}

bool is_name(const Path& path) {
  return path.depth() == 1 || (path.depth() > 1 && path.steps().end()[-2].type == Type::map);
}

Path as_name(const Path& path) {
  return is_name(path) ? path.parent().child(Type::map, path.steps().back().key) : path;
}

std::vector<Path> with_every_type(const Path& path) {
  if (!is_name(path)) return {path};
  const Path parent = path.parent();
  std::vector<Path> paths;
  for (std::uint8_t number = 1; is_known_type(number); ++number) {
    const Type type{number};
    if (type != Type::element) paths.push_back(parent.child(type, path.steps().back().key));
  }
  return paths;
}

bool are_near(std::span<const Path> places, std::span<const Step> steps) {
  const auto is_before = [](const Path& place, std::span<const Step> wanted) {
    return std::lexicographical_compare(place.steps().begin(), place.steps().end(), wanted.begin(),
                                        wanted.end());
  };
  const auto next = std::lower_bound(places.begin(), places.end(), steps, is_before);
  const auto agree = [&](const Path& place) {
    const std::size_t common = std::min(place.depth(), steps.size());
    return std::equal(steps.begin(), steps.begin() + static_cast<std::ptrdiff_t>(common),
                      place.steps().begin());
  };
  return (next != places.end() && agree(*next)) ||
         (next != places.begin() && agree(*std::prev(next)));
}

Result<Path> Path::parse(std::string_view text, Type last) {
  if (!text.starts_with('/')) {
    return make_error(ErrorCode::invalid_argument, "a path must begin with '/'", std::string(text));
  }
  std::vector<Step> steps;
  if (text == "/") return Path();
  const auto depth = static_cast<std::size_t>(std::ranges::count(text, '/'));
  steps.reserve(std::min(depth, limits::path_depth_max));
  Type above = Type::map;
  for (std::size_t at = 1; at <= text.size();) {
    const std::size_t end = std::min(text.find('/', at), text.size());
    const bool is_last = end == text.size();
    Result<Step> step = parse_step(text.substr(at, end - at), above, is_last ? last : Type::map);
    if (!step.ok()) {
      Error error = std::move(step).error();
      error.where = "step " + std::to_string(steps.size() + 1) + " (\"" + error.where + "\")";
      return error;
    }
    if (steps.size() == limits::path_depth_max) {
      return make_error(ErrorCode::limit_exceeded,
                        "a path has more than " + std::to_string(limits::path_depth_max) + " steps",
                        std::string(text.substr(0, 64)) + "...");
    }
    above = step->type;
    steps.push_back(*std::move(step));
    at = end + 1;
  }
  return Path(std::move(steps));
}

std::string Path::to_string() const {
  if (steps_.empty()) return "/";
  std::string text;
  for (const Step& step : steps_) {
    text.append("/").append(rejoin::to_string(step.type)).append(":");
    append_key(text, step.key);
  }
  return text;
}

std::strong_ordering operator<=>(const Path& a, const Path& b) {
  return std::lexicographical_compare_three_way(a.steps_.begin(), a.steps_.end(), b.steps_.begin(),
                                                b.steps_.end());
}

void encode(const Step& step, Writer& out) {
  out.u8(static_cast<std::uint8_t>(step.type));
  step.key.encode(out);
}

std::uint64_t place_hash(std::uint64_t parent, const Step& step) {
  std::string bytes;
  Writer out(bytes);
  encode(step, out);
  return hash_bytes(bytes, parent).low;
}

std::uint64_t place_hash(const Path& path) {
  std::uint64_t hash = 0;
  for (const Step& step : path.steps()) hash = place_hash(hash, step);
  return hash;
}

}  // namespace rejoin
