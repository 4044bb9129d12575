// `rejoin set` and `rejoin import`: write a value, or many, at a path in a running node.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>

#include "command.h"
#include "json_lines.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/text_file.h"
#include "running_space.h"
#include "writing.h"

namespace rejoin::command {
namespace {

using nlohmann::json;

constexpr const char* standard_input = "-";

struct SetOptions {
  Writing writing;
  std::optional<std::string> value;
  std::string file;
  bool as_text = false;
};

// What a file or standard input says, without the end of its last line, which is not meant.
Result<std::string> read_value(const std::string& file, bool as_text) {
  auto text = node::read_text(file);
  if (text && !as_text && text->ends_with('\n')) text->pop_back();
  if (text && !as_text && text->ends_with('\r')) text->pop_back();
  return text;
}

// JSON where it is some. What cannot have been meant as JSON is a string.
json value_of(std::string text, bool as_text, const std::string& source) {
  if (as_text) return text;
  auto parsed = parse_json(text);
  if (parsed) return *std::move(parsed);
  const std::size_t begin = text.find_first_not_of(" \t\r\n");
  const bool was_json =
      begin != std::string::npos && std::string("{[\"").find(text[begin]) != std::string::npos;
  if (was_json) {
    throw CLI::ValidationError(
        source, "looks like JSON but is invalid; use --text to store it as a string (" +
                    parsed.error().message + ", at " + parsed.error().where + ")");
  }
  return text;
}

int run_set(const SetOptions& options) {
  if (options.value.has_value() != options.file.empty()) {
    throw CLI::ValidationError("VALUE", options.value ? "cannot be combined with --file"
                                                      : "is required unless --file is given");
  }
  const bool is_named = options.value && (options.as_text || *options.value != standard_input);
  std::string text = is_named ? *options.value : "";
  const std::string file = options.value ? standard_input : options.file;
  if (!is_named) {
    auto read = read_value(file, options.as_text);
    if (!read) return fail(read.error());
    text = *std::move(read);
  }
  if (!options.as_text && (text.starts_with('[') || text.starts_with('{'))) {
    if (is_json_lines(text)) {
      throw CLI::ValidationError(is_named ? "VALUE" : file,
                                 "is JSON Lines, not one JSON value; convert it to an array with "
                                 "`jq -s .`, or use --text to store it as a string");
    }
    if (auto fits = node::AdminClient::check_value(text); !fits) return fail(fits.error());
  }
  const json value = value_of(std::move(text), options.as_text, is_named ? "VALUE" : file);
  return options.writing.write({{"op", "put"}, {"value", value}}, true);
}

struct ImportOptions {
  Writing writing;
  std::string file = standard_input;
  bool replace = false;
};

int run_import(ImportOptions options) {
  // One word that is no path is the file, for the whole space.
  if (options.file == standard_input && !options.writing.place.path.starts_with('/')) {
    options.file = std::exchange(options.writing.place.path, "/");
  }
  if (options.file == standard_input && ::isatty(STDIN_FILENO) == 1) {
    throw CLI::ValidationError("FILE", "is required when standard input is a terminal");
  }
  const auto text = node::read_text(options.file);
  if (!text) return fail(text.error());
  if (is_json_lines(*text)) {
    return fail(make_error(ErrorCode::malformed,
                           "is JSON Lines, not one JSON object. To store each line under its "
                           "\"id\", use `jq -s 'INDEX(.id)' FILE | rejoin import PATH`; to store "
                           "a list, use `jq -s . FILE | rejoin set PATH -`",
                           options.file));
  }
  if (auto fits = node::AdminClient::check_value(*text); !fits) return fail(fits.error());
  auto object = parse_json(*text);
  if (!object) {
    return fail(make_error(ErrorCode::malformed,
                           object.error().message + ", at " + object.error().where, options.file));
  }
  if (!object->is_object()) {
    return fail(make_error(ErrorCode::wrong_type,
                           "does not contain a JSON object; use `rejoin set` for other values",
                           options.file));
  }
  return options.writing.write(
      {{"op", "import"}, {"json", *std::move(object)}, {"remove_missing", options.replace}},
      options.replace);
}

}  // namespace

void add_set_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("set", "Write a value at a path");
  auto options = std::make_shared<SetOptions>();
  options->writing.place.add_options(*command)->required();
  command
      ->add_option("value", options->value, "JSON value or plain string, or - for standard input")
      ->type_name("VALUE");
  command->add_option("--file,-f", options->file, "Read VALUE from a file")->type_name("FILE");
  command->add_flag("--text", options->as_text,
                    "Store VALUE as a string without parsing it as JSON");
  options->writing.add_options(*command);
  options->writing.add_defaults(*command);
  options->writing.add_yes(*command);
  command->footer(
      std::string("Updates the path to match VALUE and waits until the write is durable. An "
                  "existing counter\n"
                  "is adjusted, a set or list gains and loses elements, and a map loses any keys "
                  "that are not\n"
                  "in VALUE. At a new path, an object becomes a map, an array becomes a list and "
                  "any other\n"
                  "value becomes a register. To create a counter, a flag or another register type, "
                  "specify\n"
                  "the type in the path.\n\n") +
      names_help +
      "Examples:\n"
      "  rejoin set --config node.toml /sessions/s1/user ada\n"
      "  rejoin set --config node.toml /limits '{\"tokens\": 1000, \"calls\": 10}'\n"
      "  rejoin set --config node.toml /counter:calls 0\n"
      "  rejoin set --config node.toml /notes --file notes.json\n"
      "  rejoin get --config old.toml /notes | rejoin set --config new.toml /notes -\n\n"
      "Exit codes: 0 success, 1 the write failed or the node is unreachable, 2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_set(*options); });
}

void add_import_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("import", "Merge a JSON file into a path");
  auto options = std::make_shared<ImportOptions>();
  options->writing.place.add_options(*command);
  command->add_option("file", options->file, "JSON file (default: standard input)")
      ->type_name("FILE");
  command->add_flag("--replace", options->replace, "Remove keys that are not in the file");
  options->writing.add_options(*command);
  options->writing.add_defaults(*command);
  options->writing.add_yes(*command);
  command->footer(
      "The file must contain a JSON object, such as the output of `rejoin get`, and may be\n"
      "compressed (.gz, .zst). Each key is written as by `rejoin set`, all in one commit. Other\n"
      "keys are kept unless you pass --replace. Without PATH, imports into the root of the "
      "space.\n\n"
      "Examples:\n"
      "  rejoin import --config node.toml /users users.json\n"
      "  rejoin get --config old.toml | rejoin import --config new.toml\n\n"
      "Exit codes: 0 success, 1 the write failed or the node is unreachable, 2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_import(*options); });
}

}  // namespace rejoin::command
