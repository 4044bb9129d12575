// `rejoin search`: finds items in an index of a running node.
#include <CLI/CLI.hpp>
#include <iomanip>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "answer_fields.h"
#include "command.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/plain_text.h"
#include "running_space.h"
#include "vector_file.h"

namespace rejoin::command {
namespace {

struct SearchOptions {
  RunningSpace place;
  std::string index;
  std::vector<std::string> words;
  std::string match = "any";
  std::string filter;
  std::string vector_file;
  std::string order;
  std::string select = "/";
  std::int64_t limit = 10;
  std::string cursor;
  bool allow_stale = false;
  bool as_json = false;
};

Result<nlohmann::json> search_request(const SearchOptions& options) {
  std::string text;
  for (const std::string& word : options.words) text.append(text.empty() ? "" : " ").append(word);
  nlohmann::json request{{"command", "search"},        {"index", options.index},
                         {"path", options.place.path}, {"text", text},
                         {"match", options.match},     {"order", options.order},
                         {"select", options.select},   {"limit", options.limit},
                         {"cursor", options.cursor},   {"allow_stale", options.allow_stale}};
  if (!options.filter.empty()) {
    auto filter = parse_json(options.filter);
    if (!filter) return make_error(filter.error().code, filter.error().message, "--filter");
    request["filter"] = *std::move(filter);
  }
  if (!options.vector_file.empty()) {
    auto vector = read_vector_file(options.vector_file);
    if (!vector) return vector.error();
    request["vector"] = *std::move(vector);
  }
  return request;
}

void print_hit(const nlohmann::json& hit) {
  std::cout << line_of(hit, "path");
  if (const auto position = integer_of(hit, "position")) std::cout << '[' << *position << ']';
  if (const auto score = hit.find("score"); score != hit.end() && score->is_number()) {
    std::cout << "  " << std::setprecision(3) << score->get<double>();
  }
  std::string line;
  for (const nlohmann::json& part : objects_of(hit, "snippet")) {
    const bool is_match = flag_of(part, "match");
    line.append(is_match ? "[" : "").append(text_of(part, "text")).append(is_match ? "]" : "");
  }
  std::ranges::replace(line, '\n', ' ');
  if (line.empty() && hit.contains("value")) line = json_text(hit["value"]);
  std::cout << "\n  " << node::plain_text(line) << '\n';
}

int run_search(const SearchOptions& options) {
  auto request = search_request(options);
  if (!request) return fail(request.error());
  auto client = options.place.node.connect();
  if (!client) return fail(client.error());
  request = options.place.request(*client, *request);
  if (!request) return fail(request.error());
  const auto answer = client->call(*request);
  if (!answer) return fail(answer.error());
  if (options.as_json) {
    std::cout << json_text(*answer, 2) << '\n';
    return exit_done;
  }
  const std::vector<nlohmann::json> hits = objects_of(*answer, "hits");
  for (const nlohmann::json& hit : hits) print_hit(hit);
  if (hits.empty()) std::cout << "no hits\n";
  if (flag_of(*answer, "stale")) std::cout << "the index is behind; recent writes may be missing\n";
  if (const std::string next = line_of(*answer, "next"); !next.empty()) {
    std::cout << "more with --cursor=" << next << '\n';
  }
  return exit_done;
}

}  // namespace

void add_search_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("search", "Find items by text, fields or an embedding");
  const auto options = std::make_shared<SearchOptions>();
  command->add_option("INDEX", options->index, "Name of the index")->required();
  command->add_option("WORDS", options->words, "Rank items by these words");
  options->place.add_space_options(*command);
  const auto add = [&](const char* name, auto& value, const char* type, const char* help) {
    return command->add_option(name, value, help)->type_name(type);
  };
  add("--path", options->place.path, "PATH", "Search only at or below this path");
  add("--match", options->match, "MODE",
      "Require any word, all words, the phrase, or an FTS5 query")
      ->check(CLI::IsMember({"any", "all", "phrase", "fts5"}))
      ->capture_default_str();
  add("--filter", options->filter, "JSON", "Require these values of fields");
  add("--vector", options->vector_file, "FILE",
      "Rank by similarity to the vector in this JSON or .npy file");
  add("--order", options->order, "FIELD", "Sort by this field; --order=-FIELD is descending");
  add("--select", options->select, "PATH", "Print this part of each item");
  add("--limit", options->limit, "N", "Print at most this many hits")->capture_default_str();
  add("--cursor", options->cursor, "CURSOR", "Continue after an earlier page");
  command->add_flag("--allow-stale", options->allow_stale, "Do not wait for the index to catch up");
  command->add_flag("--json", options->as_json,
                    "Print the result as JSON (docs/reference/commands.md)");
  command->footer(
      "Examples:\n"
      "  rejoin search --config node.toml notes window seat\n"
      "  rejoin search --config node.toml notes --filter '{\"year\": {\"$gte\": 2025}}'\n\n"
      "Exit codes: 0 success, also without hits, 1 it failed or the node is unreachable,\n"
      "2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_search(*options); });
}

}  // namespace rejoin::command
