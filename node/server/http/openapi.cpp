#include "doors/http/openapi.h"

#include <sstream>

#include "doors/http/after_header.h"
#include "doors/http/events.h"
#include "doors/http/wording.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/access_token.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

// All but the commands. It has a schema for each kind of field.
constexpr std::string_view openapi_frame = R"({
"openapi": "3.1.0",
"info": {"title": "Rejoin", "description": "The HTTP API of a Rejoin node. See docs/reference/commands.md and docs/how-to/http.md."},
"security": [{"token": []}],
"components": {
  "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
  "parameters": {
    "after": {"name": "Rejoin-After", "in": "header", "schema": {"type": "string"},
      "description": "The Rejoin-After header of the previous response. The node first waits until it has applied those writes."},
    "last": {"name": "Last-Event-ID", "in": "header", "schema": {"type": "string"},
      "description": "The id of the last event received; the stream resumes there."}},
  "headers": {
    "after": {"schema": {"type": "string"},
      "description": "Causal tokens to send with the next request. At most 3072 bytes."},
    "dropped": {"schema": {"type": "string"},
      "description": "The spaces that Rejoin-After does not fully cover because of its size limit, or *."}},
  "responses": {"error": {"description": "The request was rejected or failed.", "content": {"application/json": {
    "schema": {"type": "object", "required": ["ok", "error"], "properties": {
      "ok": {"type": "boolean"},
      "error": {"type": "object", "required": ["code", "message", "where"], "properties": {
        "code": {"type": "string"}, "message": {"type": "string"}, "where": {"type": "string"}}}}}}}}},
  "schemas": {
    "text": {"type": "string"},
    "integer": {"type": "integer", "format": "int64"},
    "boolean": {"type": "boolean"},
    "path": {"type": "string", "examples": ["/sessions/s1/user", "/counter:calls"]},
    "token": {"type": "string", "description": "A causal token."},
    "event": {"type": "string", "description": "An event id, as returned by history."},
    "version": {"type": "string",
      "description": "One of: now, a UTC timestamp, an event id, before: followed by an event id, or a causal token."},
    "dot": {"type": "object", "required": ["replica", "sequence"], "properties": {
      "replica": {"type": "string"}, "sequence": {"type": "integer"}}},
    "call": {"type": "object", "required": ["client", "number"], "properties": {
      "client": {"type": "string"}, "number": {"type": "integer"}}},
    "safety": {"type": "object", "minProperties": 1, "maxProperties": 1, "properties": {
      "durable": {"type": "boolean"}, "peers": {"type": "integer"}, "peer": {"type": "string"}}},
    "query": {"type": "object", "required": ["path"], "additionalProperties": true, "properties": {
      "path": {"type": "string"}, "as": {"type": "string"}}},
    "queries": {"type": "array", "items": {"oneOf": [
      {"$ref": "#/components/schemas/path"}, {"$ref": "#/components/schemas/query"}]}},
    "conditions": {"type": "array", "items": {"$ref": "#/components/schemas/query"}},
    "operations": {"type": "array", "items": {
      "type": "object", "required": ["op"], "additionalProperties": true, "properties": {
        "op": {"type": "string"}, "path": {"type": "string"}, "session": {"type": "string"}}}}}}})";

json component(const std::string& name) { return {{"$ref", "#/components/" + name}}; }

json schema_of(const CommandField& field) {
  json schema = component(std::string("schemas/") + field.kind);
  // As `default`, generators of clients would make it a field that must be given.
  if (!field.otherwise.is_null()) schema["description"] = "Default: " + field.otherwise.dump();
  return schema;
}

json described_answer(const Command& command) {
  const std::string_view name = command.name;
  json answer{{"description", "Success."}};
  answer["headers"][AfterHeader::name] = component("headers/after");
  answer["headers"][AfterHeader::dropped_name] = component("headers/dropped");
  if (name == "watch" || name == "feed")
    answer["content"][EventStream::type]["schema"]["type"] = "string";
  if (name == "watch") return answer;
  json& schema = answer["content"]["application/json"]["schema"];
  schema["type"] = "object";
  schema["properties"]["ok"]["type"] = "boolean";
  std::istringstream names(command.answers);
  for (std::string one; std::getline(names >> std::ws, one, ',');) {
    if (one.find(' ') == std::string::npos) schema["properties"][one] = json::object();
  }
  return answer;
}

// What GET and POST have in common.
json described(const Command& command) {
  const auto permission = static_cast<std::size_t>(permission_for(command.needs));
  json one{{"summary", command.does}, {"tags", json::array({permission_names[permission]})}};
  one["parameters"].push_back(component("parameters/after"));
  one["responses"]["default"] = component("responses/error");
  one["responses"]["200"] = described_answer(command);
  if (one["responses"]["200"]["content"].contains(EventStream::type)) {
    one["parameters"].push_back(component("parameters/last"));
  }
  return one;
}

json described_post(const Command& command) {
  json one = described(command);
  one["operationId"] = command.name;
  json& body = one["requestBody"]["content"]["application/json"]["schema"];
  body["type"] = "object";
  for (const CommandField& field : command.fields) {
    if (std::string_view(field.name) == "author") continue;  // it is the rule's name
    body["properties"][field.name] = schema_of(field);
    if (field.is_needed) body["required"].push_back(field.name);
  }
  one["requestBody"]["required"] = body.contains("required");
  return one;
}

json described_get(const Command& command) {
  json one = described(command);
  one["operationId"] = std::string("get_") + command.name;
  for (const CommandField& field : command.fields) {
    const std::string_view kind = field.kind;
    const bool is_simple = is_text(field) || kind == "integer" || kind == "boolean";
    json parameter{{"name", field.name}, {"in", "query"}, {"required", field.is_needed}};
    (is_simple ? parameter : parameter["content"]["application/json"])["schema"] = schema_of(field);
    one["parameters"].push_back(std::move(parameter));
  }
  return one;
}

}  // namespace

const std::string& openapi_text() {
  static const std::string text = [] {
    json all = *parse_json(openapi_frame);
    all["info"]["version"] = REJOIN_VERSION;
    for (const Command& command : command_table()) {
      if (command.needs == Needs::owner) continue;
      json& methods = all["paths"][std::string("/v1/") + command.name];
      methods["post"] = described_post(command);
      if (command.only_reads()) methods["get"] = described_get(command);
    }
    return admin_line(all);
  }();
  return text;
}

}  // namespace rejoin::node
