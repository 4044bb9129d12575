#include "server/http/openapi.h"

#include "rejoin/crdt/json.h"
#include "rejoin/node/access_token.h"
#include "server/commands/table.h"
#include "server/http/after_header.h"
#include "server/http/events.h"
#include "server/http/wording.h"
#include "server/operations/table.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

// All but the commands and their types.
constexpr std::string_view openapi_frame = R"({
"openapi": "3.1.0",
"info": {"title": "Rejoin", "description": "The HTTP API of a Rejoin node. See docs/reference/commands.md and docs/how-to/http.md."},
"security": [{"token": []}],
"components": {
  "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
  "parameters": {
    "after": {"name": "Rejoin-After", "in": "header", "schema": {"type": "string"},
      "description": "The Rejoin-After header of the previous response. The node first waits until it has applied those writes."},
    "node": {"name": "Rejoin-Node", "in": "header", "schema": {"type": "string"},
      "description": "The Rejoin-Node header of an earlier response. Any other process refuses the request with 421."},
    "last": {"name": "Last-Event-ID", "in": "header", "schema": {"type": "string"},
      "description": "The id of the last event received; the stream resumes there."}},
  "headers": {
    "after": {"schema": {"type": "string"},
      "description": "Causal tokens to send with the next request. At most 3072 bytes."},
    "node": {"schema": {"type": "string"}, "description": "Identifies the node's process."},
    "dropped": {"schema": {"type": "string"},
      "description": "The spaces that Rejoin-After does not fully cover because of its size limit, or *."}},
  "responses": {"error": {"description": "The request was rejected or failed.", "content": {"application/json": {
    "schema": {"type": "object", "required": ["ok", "error"], "properties": {
      "ok": {"type": "boolean"},
      "behind": {"type": "boolean", "description": "The node has not caught up with Rejoin-After, so the request did not run."},
      "error": {"type": "object", "required": ["code", "message", "where"], "properties": {
        "code": {"type": "string"}, "message": {"type": "string"}, "where": {"type": "string"},
        "retryable": {"type": "boolean"}}}}}}}}}}})";

json component(const std::string& name) { return {{"$ref", "#/components/" + name}}; }

// Adds one schema for each operation, and "operation", which is any of them.
void add_operations(json& schemas) {
  json any{{"discriminator", {{"propertyName", "op"}}}};
  for (const Operation& operation : operation_table()) {
    const std::string name = std::string(operation.name) + "_operation";
    json& schema = schemas[name] = operation.fields.schema();
    schema["properties"]["op"] = {{"type", "string"}, {"enum", json::array({operation.name})}};
    schema["required"].push_back("op");
    any["oneOf"].push_back(component("schemas/" + name));
    any["discriminator"]["mapping"][operation.name] = any["oneOf"].back()["$ref"];
  }
  schemas["operation"] = std::move(any);
}

json described_answer(const Command& command) {
  const std::string_view name = command.name;
  json answer{{"description", "Success."}};
  answer["headers"][AfterHeader::name] = component("headers/after");
  answer["headers"][AfterHeader::dropped_name] = component("headers/dropped");
  answer["headers"]["Rejoin-Node"] = component("headers/node");
  if (name == "watch" || name == "feed")
    answer["content"][EventStream::type]["schema"]["type"] = "string";
  if (name == "watch") return answer;
  json& schema = answer["content"]["application/json"]["schema"] = command.response.schema();
  schema["properties"]["ok"]["type"] = "boolean";
  schema["properties"]["id"]["description"] = "The id of the request, if it had one.";
  schema["required"].push_back("ok");
  return answer;
}

// What GET and POST have in common.
json described(const Command& command) {
  const auto permission = static_cast<std::size_t>(permission_for(command.needs));
  json one{{"summary", command.does}, {"tags", json::array({permission_names[permission]})}};
  one["parameters"].push_back(component("parameters/after"));
  one["parameters"].push_back(component("parameters/node"));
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
  json& body = one["requestBody"]["content"]["application/json"]["schema"] =
      command.request.schema();
  body["properties"].erase("author");  // it is the rule's name
  one["requestBody"]["required"] = body.contains("required");
  return one;
}

json described_get(const Command& command) {
  json one = described(command);
  one["operationId"] = std::string("get_").append(command.name);
  for (const Field& field : command.request.fields()) {
    const bool is_simple = field.is_text() || field.kind == "integer" || field.kind == "boolean";
    json parameter{{"name", field.name}, {"in", "query"}, {"required", field.is_needed}};
    (is_simple ? parameter : parameter["content"]["application/json"])["schema"] = field.schema;
    one["parameters"].push_back(std::move(parameter));
  }
  return one;
}

}  // namespace

const std::string& openapi_text() {
  static const std::string text = [] {
    json all = *parse_json(openapi_frame);
    all["info"]["version"] = REJOIN_VERSION;
    add_operations(all["components"]["schemas"] = named_schemas());
    for (const Command& command : command_table()) {
      if (command.needs == Needs::owner) continue;
      json& methods = all["paths"][std::string("/v1/").append(command.name)];
      methods["post"] = described_post(command);
      if (command.only_reads()) methods["get"] = described_get(command);
    }
    return json_text(all);
  }();
  return text;
}

}  // namespace rejoin::node
