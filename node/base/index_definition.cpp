// The JSON form of an index definition, in requests and in the replicated state.
#include <algorithm>

#include "rejoin/node/search.h"

namespace rejoin::node {
namespace {

Error bad_definition(const std::string& member, const std::string& expected) {
  return make_error(ErrorCode::invalid_argument,
                    "\"" + member + "\" of an index definition must be " + expected);
}

bool has_only_strings(const nlohmann::json& container) {
  return std::ranges::all_of(container, &nlohmann::json::is_string);
}

Status read_definition_member(const std::string& name, const nlohmann::json& value,
                              IndexDefinition& definition) {
  if (name == "path") {
    if (!value.is_string()) return bad_definition(name, R"(a pattern such as "/notes/*")");
    value.get_to(definition.path);
  } else if (name == "fields") {
    if (!value.is_object() || !has_only_strings(value)) {
      return bad_definition(name, R"(an object such as {"user": "/user"})");
    }
    value.get_to(definition.fields);
  } else if (name == "text") {
    if (!value.is_array() || !has_only_strings(value)) {
      return bad_definition(name, R"(an array such as ["/title", "/body"])");
    }
    value.get_to(definition.text);
  } else if (name == "stemming") {
    if (value != "english" && value != "none") return bad_definition(name, "english or none");
    definition.stems_english = value == "english";
  } else if (name == "vector") {
    if (value.size() != 2 || !value.contains("path") || !value.contains("dimensions") ||
        !value["path"].is_string() || !value["dimensions"].is_number_integer()) {
      return bad_definition(name, R"(an object such as {"path": "/embedding", "dimensions": 384})");
    }
    value["path"].get_to(definition.vector);
    value["dimensions"].get_to(definition.dimensions);
  } else {
    return make_error(ErrorCode::invalid_argument,
                      "an index definition has no member \"" + name +
                          "\"; expected path, fields, text, stemming or vector");
  }
  return {};
}

}  // namespace

Result<IndexDefinition> IndexDefinition::from_json(const nlohmann::json& json) {
  if (!json.contains("path")) {
    return make_error(ErrorCode::invalid_argument,
                      "an index definition must be an object with a \"path\"");
  }
  IndexDefinition definition;
  for (auto member = json.begin(); member != json.end(); ++member) {
    const Status read = read_definition_member(member.key(), *member, definition);
    if (!read) return read.error();
  }
  return definition;
}

nlohmann::json IndexDefinition::to_json() const {
  nlohmann::json json;
  json["path"] = path;
  if (!fields.empty()) json["fields"] = fields;
  if (!text.empty()) json["text"] = text;
  if (!stems_english) json["stemming"] = "none";
  if (!vector.empty() || dimensions != 0) {
    json["vector"] = {{"path", vector}, {"dimensions", dimensions}};
  }
  return json;
}

}  // namespace rejoin::node
