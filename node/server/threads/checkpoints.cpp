#include "server/threads/checkpoints.h"

#include <algorithm>
#include <initializer_list>
#include <set>
#include <utility>

#include "rejoin/crdt/json.h"
#include "server/threads/content.h"

namespace rejoin::node::threads {

using nlohmann::json;

namespace {

constexpr std::size_t ends_max = 100;
constexpr std::size_t end_keys_max = 10'000;
constexpr std::size_t recent_checkpoints = 1000;
constexpr int page_depth_max = 10;
constexpr std::string_view root_key_prefix = "0  ";  // the length of the namespace, and itself

std::string root_key(const std::string& id) { return std::string(root_key_prefix) + id; }

// Python stores records and entries as tuples.
json with_field_names(json tuple, std::initializer_list<const char*> names) {
  if (!tuple.is_array() || tuple.size() < names.size()) throw Unreadable("a checkpoint is damaged");
  json object;
  std::size_t index = 0;
  for (const char* name : names) object[name] = std::move(tuple[index++]);
  return object;
}

}  // namespace

Path Checkpoints::part(std::string_view name) const {
  return is_python_ ? Path().map(name).child(Type::map, thread_.steps().back().key)
                    : thread_.map(name);
}

// A cell is the serializer's type, a separator, and its output.
json Checkpoints::decode(const Value& cell) const {
  const std::string bytes = source_.contents(cell);
  const std::size_t end = is_python_ ? bytes.find('\0') : bytes.find_first_of(":;");
  if (end > 64) throw Unreadable("a value is damaged");
  const std::string type = bytes.substr(0, end);
  const std::string_view data = std::string_view(bytes).substr(end + 1);
  if (type == "null") return nullptr;
  if (type == "json" && bytes[end] != ';') return source_.parse_json(data);
  if (type == "msgpack" && is_python_) return source_.parse_msgpack(data);
  if (type.find('+') != std::string::npos) throw Unreadable("a value is encrypted (" + type + ')');
  throw Unreadable("a value in the format \"" + type + "\" is not decoded");
}

// Only Python passes records, entries and pages through the serializer.
json Checkpoints::structure(const Value& cell) const {
  return is_python_ ? decode(cell) : source_.json_in(cell);
}

std::vector<std::string> Checkpoints::ends() const {
  const Path ends = part("ends");
  std::vector<std::pair<Value, std::string>> ranked;
  for (const std::string& key : source_.names(ends, root_key_prefix, end_keys_max))
    ranked.emplace_back(source_.cell(ends, key), key.substr(root_key_prefix.size()));
  std::sort(ranked.rbegin(), ranked.rend());
  std::vector<std::string> ids;
  for (auto& [rank, id] : ranked) {
    if (ids.size() < ends_max && contains(id)) ids.push_back(std::move(id));
  }
  return ids;
}

std::vector<std::string> Checkpoints::recent_leaves() const {
  const std::vector<std::string> keys =
      source_.names(part("checkpoints"), root_key_prefix, source_.parts_max());
  std::vector<std::string> ids;
  for (auto key = keys.rbegin(); key != keys.rend() && ids.size() < recent_checkpoints; ++key)
    ids.push_back(key->substr(root_key_prefix.size()));
  std::set<std::string, std::less<>> leaves(ids.begin(), ids.end());
  for (const std::string& id : ids) {
    const json child = record(id);
    for (const json& parent : elements_of(member_of(child, "parents")))
      leaves.erase(string_of(parent));
  }
  ids.assign(leaves.rbegin(), leaves.rend());
  if (ids.size() > ends_max) ids.resize(ends_max);
  return ids;
}

bool Checkpoints::contains(const std::string& id) const {
  return !source_.cell(part("checkpoints"), root_key(id)).is_null();
}

json Checkpoints::record(const std::string& id) const {
  json record = structure(source_.cell(part("checkpoints"), root_key(id)));
  if (!is_python_) return record;
  return with_field_names(std::move(record), {"namespace", "rank", "parents", "writer", "saw",
                                              "checkpoint", "metadata", "values"});
}

std::vector<json> Checkpoints::entries(const std::string& id) const {
  const Path log = part("writes").child(Type::log, root_key(id));
  const std::size_t size = source_.size(log);
  const std::size_t work_max = source_.work() + source_.parts_max() * 64;
  std::vector<json> entries;
  for (std::size_t index = 0; index < size; ++index) {
    if (source_.work() > work_max) throw Unreadable("a step has too many writes to decode");
    json entry = structure(source_.element(log, index));
    if (is_python_)
      entry = with_field_names(std::move(entry), {"writer", "task", "taskPath", "writes"});
    entries.push_back(std::move(entry));
  }
  return entries;
}

Value Checkpoints::approval_cell(std::string id, std::string_view name) const {
  std::erase(id, '-');
  const Path approval = part("resumes").map(id);
  return source_.may_read(approval) ? source_.cell(approval, name) : Value();
}

std::string Checkpoints::continued_on(const std::string& id) const {
  return std::string(approval_cell(id, "used_by").contents());
}

json Checkpoints::recorded_answers(const std::string& id) const {
  const Value cell = approval_cell(id, "answer");
  return cell.is_null() ? json() : decode(cell);
}

void Checkpoints::append_elements(const json& ref, std::vector<json>& refs, int depth) const {
  if (depth > page_depth_max || refs.size() >= source_.parts_max())
    throw Unreadable("a list is damaged, or too long to decode");
  const std::string& kind = string_of(element_of(ref, 0));
  if (kind == "l" || kind == "s") {
    for (std::size_t i = 1; i < ref.size(); ++i) append_elements(ref[i], refs, depth + 1);
  } else if (kind == "p") {
    const json page = structure(source_.cell(part("values"), string_of(element_of(ref, 1))));
    for (const json& element : elements_of(page)) append_elements(element, refs, depth + 1);
  } else {
    // Pages can repeat one another, so the copies that they expand to have a limit of their own.
    source_.charge(16 * json_text(ref).size());
    refs.push_back(ref);
  }
}

json Checkpoints::value(const json& ref) const {
  if (!ref.is_array()) return ref;
  if (string_of(element_of(ref, 0)) == "v")
    return decode(source_.cell(part("values"), string_of(element_of(ref, 1))));
  std::string text;
  append_text(ref, text, source_.parts_max());
  return source_.parse_json(text);
}

void Checkpoints::append_text(const json& ref, std::string& text, std::size_t bytes_max) const {
  const std::string& kind = string_of(element_of(ref, 0));
  const auto is_full = [&](const char* separator) {
    text += separator;
    if (text.size() <= bytes_max) return false;
    text += "…";
    return true;
  };
  try {
    if (!ref.is_array() || kind == "v") {
      append_json_text(text, value(ref));
    } else if (kind == "d" && element_of(ref, 1).is_object()) {
      const char* separator = "";
      text += '{';
      for (auto member = ref[1].begin(); member != ref[1].end(); ++member) {
        if (is_full(std::exchange(separator, ","))) break;
        text += json_text(member.key()) + ':';
        append_text(*member, text, bytes_max);
      }
      text += '}';
    } else if (kind == "l" || kind == "s") {
      std::vector<json> refs;
      append_elements(ref, refs);
      const char* separator = "";
      text += '[';
      for (const json& element : refs) {
        if (is_full(std::exchange(separator, ","))) break;
        // An element is never split, and following one that is could lead into a cycle.
        const bool is_whole = !element.is_array() || string_of(element_of(element, 0)) == "v";
        append_text(is_whole ? element : json::array(), text, bytes_max);
      }
      text += ']';
    } else {
      throw Unreadable("a value is damaged");
    }
  } catch (const Unreadable& problem) {
    append_json_text(text, '[' + std::string(problem.what()) + ']');
  }
}

}  // namespace rejoin::node::threads
