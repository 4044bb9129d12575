#include "server/requests/schema.h"

#include <algorithm>
#include <map>

#include "rejoin/crdt/assert.h"

namespace rejoin::node {

namespace {

using nlohmann::json;

const json& scalar_schemas() {
  static const json all = json::parse(R"({
    "text": {"type": "string"},
    "integer": {"type": "integer", "format": "int64"},
    "number": {"type": "number"},
    "boolean": {"type": "boolean"},
    "null": {"type": "null"},
    "json": {"description": "Any JSON value."},
    "path": {"type": "string", "examples": ["/sessions/s1/user", "/counter:calls"]},
    "token": {"type": "string", "description": "A causal token."},
    "attachment": {"type": "string", "description": "An attachment's reference, as returned by upload."},
    "upload_id": {"type": "string", "description": "A random name that the client gives an upload."},
    "event": {"type": "string", "description": "An event id, as returned by history."},
    "version": {"type": "string", "description":
      "One of: now, a UTC timestamp, an event id, before: followed by an event id, or a causal token."}
  })");
  return all;
}

const std::map<std::string, std::string, std::less<>>& named_types() {
  static const std::string query =
      "path: path, as: 'value' | 'type' | 'size' | 'names' | 'expiry' | 'spans' | 'rights' | "
      "'turns' "
      "| 'context' | 'workflow' | 'decisions' | 'budget' | 'score' | 'rank' = 'value', "
      "from?: integer, to?: integer, prefix: text = '', after?: text, before?: text, "
      "each?: path | query, member?: value, min?: score, max?: score";
  static const std::string commit = "event: event, time_ms: integer, author: text, note: text";
  static const std::string write =
      "write: text, path: path, value?: value, values?: [value], text?: text, total?: integer, "
      "count?: integer, element?: event, replaced?: [event]";
  static const std::map<std::string, std::string, std::less<>> all = {
      {"value", "null | boolean | number | text | <text>"},
      {"score", "number | <text>"},
      {"dot", "{replica: text, sequence: integer}"},
      {"clock", "<integer>"},
      {"call", "{client: text, number: integer}"},
      {"safety", "{durable?: boolean, peers?: integer, peer?: text}"},
      {"query", '{' + query + '}'},
      {"queries", "[path | query]"},
      {"condition", '{' + query + ", equals?: json, exists?: boolean, unchanged_since?: token}"},
      {"conditions", "[condition]"},
      {"operations", "[operation]"},
      {"commit", '{' + commit + '}'},
      {"write", '{' + write + '}'},
      {"past_event", '{' + commit + ", undoes?: event, redoes?: event, writes: [write]}"},
      {"feed_event", '{' + commit + ", dependencies: clock, writes: [write], cursor: token}"},
      {"feed_gap", "{missing: {replica: text, first: integer, last: integer}, cursor: token}"},
      {"rival_write", '{' + write + ", " + commit + ", node: text | null, outcome: text}"},
      {"member",
       "{name: text, endpoint: text, region: text, leaf: boolean, neighbour: boolean, "
       "life: 'alive' | 'suspected' | 'dead' | 'unknown'}"},
      {"field", "{name: text, kind: text, needed: boolean, otherwise?: json}"},
  };
  return all;
}

class NotationReader {
 public:
  explicit NotationReader(std::string_view text) : rest_(text) {}
  ~NotationReader() { REJOIN_ASSERT(rest_.empty()); }

  std::vector<Field> fields() {
    std::vector<Field> all;
    while (!rest_.empty() && rest_.front() != '}') {
      Field& field = all.emplace_back();
      field.name = word();
      field.is_needed = !take('?');
      expect(':');
      const std::string_view begin = rest_;
      field.schema = type();
      field.kind =
          begin.substr(0, begin.find_last_not_of(' ', begin.size() - rest_.size() - 1) + 1);
      if (field.schema.contains("enum")) field.kind = "text";
      if (take('=')) {
        field.otherwise = rest_.starts_with('\'') ? json(quoted()) : json::parse(word());
        field.is_needed = false;
        // As `default`, generators of clients would make it a field that must be given.
        field.schema["description"] = "Default: " + field.otherwise.dump();
      }
      take(',');
    }
    return all;
  }

  json type() {
    const bool is_choice = rest_.starts_with('\'');
    json all = json::array();
    do {
      all.push_back(is_choice ? json(quoted()) : single_type());
    } while (take('|'));
    if (is_choice) return {{"type", "string"}, {"enum", all}};
    return all.size() == 1 ? all[0] : json{{"anyOf", all}};
  }

  static json object_schema(const std::vector<Field>& fields) {
    json schema{{"type", "object"}, {"properties", json::object()}};
    for (const Field& field : fields) {
      schema["properties"][field.name] = field.schema;
      if (field.is_needed) schema["required"].push_back(field.name);
    }
    return schema;
  }

 private:
  json single_type() {
    json schema;
    if (take('[')) {
      schema = {{"type", "array"}, {"items", type()}};
      expect(']');
    } else if (take('<')) {
      schema = {{"type", "object"}, {"additionalProperties", type()}};
      expect('>');
    } else if (take('{')) {
      schema = object_schema(fields());
      expect('}');
    } else {
      const std::string name = word();
      REJOIN_ASSERT(scalar_schemas().contains(name) || named_types().contains(name) ||
                    name == "operation");
      schema["$ref"] = "#/components/schemas/" + name;
    }
    return schema;
  }

  std::string take_bytes(std::size_t count) {
    std::string taken(rest_.substr(0, count));
    rest_.remove_prefix(std::min(rest_.find_first_not_of(' ', taken.size()), rest_.size()));
    return taken;
  }
  std::string word() { return take_bytes(rest_.find_first_of(" ,:?|]>}")); }
  std::string quoted() {
    const std::string text = take_bytes(rest_.find('\'', 1) + 1);
    return text.substr(1, text.size() - 2);
  }
  bool take(char mark) { return rest_.starts_with(mark) && !take_bytes(1).empty(); }
  void expect(char mark) {
    const bool is_next = take(mark);
    REJOIN_ASSERT(is_next);
  }

  std::string_view rest_;
};

Field::Check check_for(const Field& field) {
  using Check = Field::Check;
  if (field.schema.contains("enum")) return Check::choice;
  if (field.kind == "integer") return Check::integer;
  if (field.kind == "boolean") return Check::boolean;
  if (field.kind == "[text]") return Check::strings;
  const auto named = named_types().find(field.kind);
  if ((named == named_types().end() ? field.kind : named->second).starts_with('['))
    return Check::array;
  const json scalar = scalar_schemas().value(field.kind, json::object());
  return scalar.value("type", "") == "string" ? Check::string : Check::none;
}

}  // namespace

Shape::Shape(const std::string& fields) : fields_(NotationReader(fields).fields()) {
  for (Field& field : fields_) field.check = check_for(field);
}

const Field* Shape::find(std::string_view name) const {
  const auto found = std::ranges::find(fields_, name, &Field::name);
  return found == fields_.end() ? nullptr : &*found;
}

json Shape::schema() const { return NotationReader::object_schema(fields_); }

json named_schemas() {
  json all = scalar_schemas();
  for (const auto& [name, type] : named_types()) all[name] = NotationReader(type).type();
  return all;
}

Shape named_shape(std::string_view name) {
  const std::string& type = named_types().at(std::string(name));
  return type.substr(1, type.size() - 2);
}

}  // namespace rejoin::node
