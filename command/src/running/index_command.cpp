// `rejoin index`: creates, lists and drops search indexes.
#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "answer_fields.h"
#include "command.h"
#include "rejoin/crdt/json.h"
#include "writing.h"

namespace rejoin::command {
namespace {

constexpr char index_exit_codes[] =
    "Exit codes: 0 success, 1 it failed or the node is unreachable, 2 usage error.";

struct IndexOptions {
  Writing writing;
  std::string name;
  std::string pattern;
  std::vector<std::string> fields;
  std::vector<std::string> texts;
  bool no_stemming = false;
  std::string vector;
  std::int64_t dimensions = 0;
};

Result<nlohmann::json> call_on_space(const RunningSpace& place, const nlohmann::json& fields) {
  auto client = place.node.connect();
  if (!client) return client.error();
  const auto request = place.request(*client, fields);
  if (!request) return request.error();
  return client->call(*request);
}

int change_index(const IndexOptions& options, nlohmann::json request) {
  request["index"] = options.name;
  request["author"] = options.writing.author;
  request["note"] = options.writing.note;
  request["wait"]["durable"] = true;
  const auto answer = call_on_space(options.writing.place, request);
  if (!answer) return fail(answer.error());
  if (options.writing.as_json) {
    std::cout << json_text(*answer, 2) << '\n';
  } else if (!request.contains("definition") && object_of(*answer, "dot").empty()) {
    std::cout << "there is no such index\n";
  }
  return exit_done;
}

int run_index_create(const IndexOptions& options) {
  nlohmann::json definition{{"path", options.pattern}, {"text", options.texts}};
  for (const std::string& field : options.fields) {
    const std::size_t equals = field.find('=');
    definition["fields"][field.substr(0, equals)] =
        equals == std::string::npos ? '/' + field : field.substr(equals + 1);
  }
  if (options.no_stemming) definition["stemming"] = "none";
  if (!options.vector.empty()) {
    definition["vector"] = {{"path", options.vector}, {"dimensions", options.dimensions}};
  }
  return change_index(options, {{"command", "create_index"}, {"definition", definition}});
}

void print_index(const nlohmann::json& index) {
  std::cout << line_of(index, "name") << "  " << line_of(index, "state") << ", "
            << number(index, "items") << " items, " << number(index, "vectors") << " vectors, "
            << number(index, "bytes") << " bytes\n  "
            << node::plain_text(json_text(object_of(index, "definition"))) << '\n';
  if (const nlohmann::json error = object_of(index, "error"); !error.empty()) {
    std::cout << "  " << line_of(error, "message") << '\n';
  }
  if (const nlohmann::json rejection = object_of(index, "rejection"); !rejection.empty()) {
    std::cout << "  rejected embeddings: " << number(index, "rejected") << ", such as at "
              << line_of(rejection, "where") << ": " << line_of(rejection, "message") << '\n';
  }
}

int run_index_list(const IndexOptions& options) {
  const auto answer = call_on_space(options.writing.place, {{"command", "indexes"}});
  if (!answer) return fail(answer.error());
  if (options.writing.as_json) {
    std::cout << json_text(*answer, 2) << '\n';
    return exit_done;
  }
  const std::vector<nlohmann::json> indexes = objects_of(*answer, "indexes");
  for (const nlohmann::json& index : indexes) print_index(index);
  if (indexes.empty()) std::cout << "no indexes\n";
  return exit_done;
}

CLI::App* add_index_action(CLI::App& parent, const char* name, const char* description,
                           IndexOptions& options) {
  CLI::App* command = parent.add_subcommand(name, description);
  options.writing.place.add_space_options(*command);
  command->footer(index_exit_codes);
  return command;
}

void add_index_create(CLI::App& parent, int& exit_code) {
  const auto options = std::make_shared<IndexOptions>();
  CLI::App* command = add_index_action(parent, "create", "Define or replace an index", *options);
  command->add_option("NAME", options->name, "Name of the index")->required();
  command->add_option("PATTERN", options->pattern, "Path of the items, with * for any name")
      ->required();
  command->add_option("--field", options->fields, "Index a field, at /NAME by default; repeatable")
      ->type_name("NAME[=PATH]")
      ->allow_extra_args(false);
  command->add_option("--text", options->texts, "Index the text at this path; repeatable")
      ->type_name("PATH")
      ->allow_extra_args(false);
  command->add_flag("--no-stemming", options->no_stemming, "Do not apply English word rules");
  CLI::Option* vector =
      command->add_option("--vector", options->vector, "Index the embedding at this path");
  CLI::Option* dimensions =
      command->add_option("--dimensions", options->dimensions, "Length of each embedding");
  vector->type_name("PATH")->needs(dimensions);
  dimensions->type_name("N")->needs(vector);
  options->writing.add_options(*command);
  command->callback([options, &exit_code] { exit_code = run_index_create(*options); });
}

}  // namespace

void add_index_command(CLI::App& app, int& exit_code) {
  CLI::App* index = app.add_subcommand("index", "Create, list and drop search indexes");
  index->require_subcommand(1);
  index->footer(
      std::string("Definitions replicate, and each node builds its own index.\n\n"
                  "Examples:\n"
                  "  rejoin index create --config node.toml notes '/notes/*' --text /body "
                  "--field year\n"
                  "  rejoin index list --config node.toml\n\n") +
      index_exit_codes);
  add_index_create(*index, exit_code);

  const auto listed = std::make_shared<IndexOptions>();
  CLI::App* list = add_index_action(*index, "list", "List the indexes and their state", *listed);
  list->add_flag("--json", listed->writing.as_json,
                 "Print the result as JSON (docs/reference/commands.md)");
  list->callback([listed, &exit_code] { exit_code = run_index_list(*listed); });

  const auto dropped = std::make_shared<IndexOptions>();
  CLI::App* drop = add_index_action(*index, "drop", "Remove an index; its items stay", *dropped);
  drop->add_option("NAME", dropped->name, "Name of the index")->required();
  dropped->writing.add_options(*drop);
  drop->callback([dropped, &exit_code] {
    exit_code = change_index(*dropped, {{"command", "drop_index"}});
  });
}

}  // namespace rejoin::command
