#include "server/threads/source.h"

#include <algorithm>

#include "rejoin/crdt/json.h"
#include "rejoin/crdt/types/map_walk.h"
#include "rejoin/node/attachments.h"
#include "server/threads/msgpack.h"

namespace rejoin::node::threads {

namespace {

constexpr std::size_t work_max = std::size_t{256} << 20;
constexpr std::size_t work_of_a_read = 256;
constexpr std::size_t json_depth_max = 100;
constexpr std::string_view offloaded_prefix = "rejoin-offloaded::";

// An upper bound, which is known before the text takes any memory.
std::size_t parts_in_json(std::string_view text) {
  std::size_t parts = 1;
  bool is_in_string = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '\\') ++at;
    if (c == '"') is_in_string = !is_in_string;
    if (!is_in_string && (c == ',' || c == '[' || c == '{')) ++parts;
  }
  return parts;
}

std::string_view last_name(const Path& path) { return path.steps().back().key.contents(); }

}  // namespace

template <class Look>
void Source::read(const Path& path, const Look& look) {
  if (!may_read(path)) throw OutsideRule(path.to_string());
  work_ += work_of_a_read;
  const Path parent = path.parent();
  space_.read([&](const Document& document) { look(document.root().at(parent)); });
}

Value Source::cell(const Path& map, std::string_view name, Type type) {
  Value value;
  read(map.child(type, name),
       [&](const MapView& parent) { value = parent.reg(name, type).get().value_or(Value()); });
  return value;
}

std::vector<std::string> Source::names(const Path& map, std::string_view prefix, std::size_t most) {
  std::vector<std::string> names;
  read(map, [&](const MapView& parent) {
    for (Child& child : children_from(parent.map(last_name(map)), prefix, "", most))
      names.push_back(std::move(child.name));
  });
  return names;
}

std::size_t Source::size(const Path& list_or_log) {
  std::size_t size = 0;
  read(list_or_log, [&](const MapView& parent) {
    const std::string_view name = last_name(list_or_log);
    size = list_or_log.type() == Type::log ? parent.log(name).size() : parent.list(name).size();
  });
  return size;
}

Value Source::element(const Path& list_or_log, std::size_t index) {
  Value value;
  read(list_or_log, [&](const MapView& parent) {
    const std::string_view name = last_name(list_or_log);
    if (list_or_log.type() == Type::log) {
      if (const auto entry = parent.log(name).at(index)) value = entry->value;
    } else if (const auto found = parent.list(name).at(index)) {
      value = *found;
    }
  });
  return value;
}

void Source::charge(std::size_t bytes) {
  work_ += bytes;
  if (work_ > work_max) throw Unreadable("the thread is too large to decode");
}

void Source::admit(std::uint64_t bytes) {
  if (bytes > value_bytes_max_)
    throw Unreadable("a value of " + std::to_string(bytes) + " bytes is too large to decode");
  charge(bytes);
}

std::string Source::contents(const Value& value) {
  if (value.is_null()) throw Unreadable("a value is missing");
  const std::string_view stored = value.contents();
  admit(stored.size());
  if (!stored.starts_with(offloaded_prefix)) return std::string(stored);
  const auto reference = AttachmentReference::parse(stored.substr(offloaded_prefix.size()));
  if (!reference) throw Unreadable("the reference to an attachment is damaged");
  admit(reference->size);
  auto content = Attachments(space_).read(*reference, 0, reference->size, {});
  if (!content) throw Unreadable("a value is in an attachment that this node does not have yet");
  return *std::move(content);
}

nlohmann::json Source::parse_json(std::string_view text) {
  const std::size_t parts = parts_in_json(text);
  if (parts > parts_max()) throw Unreadable("a value has too many parts to decode");
  charge(parts * part_bytes);
  nlohmann::json value;
  if (const Status parsed = parse_json_into(text, value, json_depth_max); !parsed)
    throw Unreadable("a value is " + parsed.error().message);
  return value;
}

nlohmann::json Source::parse_msgpack(std::string_view bytes) {
  std::size_t parts = 0;
  return decode_msgpack(bytes, [&] {
    if (++parts > parts_max()) throw Unreadable("a value has too many parts to decode");
    charge(part_bytes);
  });
}

}  // namespace rejoin::node::threads
