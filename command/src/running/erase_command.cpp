// `rejoin erase` and `rejoin erasures`: destroying content everywhere, and who has done it.
#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "answer_fields.h"
#include "command.h"
#include "rejoin/node/time_text.h"
#include "running_space.h"

namespace rejoin::command {
namespace {

using nlohmann::json;

struct EraseOptions {
  RunningSpace place;
  std::string author = "operator";
  std::string note;
  bool as_json = false;
};

int run_erase(const EraseOptions& options) {
  auto client = options.place.node.connect();
  if (!client) return fail(client.error());
  const auto request = options.place.request(*client, {{"command", "erase"},
                                                       {"path", options.place.path},
                                                       {"author", options.author},
                                                       {"note", options.note},
                                                       {"wait", {{"durable", true}}}});
  if (!request) return fail(request.error());
  const auto answer = client->call(*request);
  if (!answer) return fail(answer.error());
  if (options.as_json) {
    std::cout << answer->dump(2) << std::endl;
  } else {
    std::cout << "created erasure request " << text_of(*answer, "erasure")
              << "; run `rejoin erasures` to see which members have completed it\n";
  }
  return exit_done;
}

std::string time_of(const json& object, const char* key) {
  const auto millis = integer_of(object, key);
  return millis ? node::time_text(static_cast<std::uint64_t>(*millis)) : "?";
}

int run_erasures(const EraseOptions& options) {
  auto client = options.place.node.connect();
  if (!client) return fail(client.error());
  const auto request = options.place.request(*client, {{"command", "erasures"}});
  if (!request) return fail(request.error());
  const auto answer = client->call(*request);
  if (!answer) return fail(answer.error());
  if (options.as_json) {
    std::cout << answer->dump(2) << std::endl;
    return exit_done;
  }
  const auto erasures = objects_of(*answer, "erasures");
  if (erasures.empty()) std::cout << "no erasure requests\n";
  for (const json& erasure : erasures) {
    std::cout << text_of(erasure, "erasure") << "  " << time_of(erasure, "time_ms") << "  "
              << line_of(erasure, "author");
    if (const auto note = line_of(erasure, "note"); !note.empty()) std::cout << ": " << note;
    std::cout << "\n";
    const json done = object_of(erasure, "done_ms");
    for (const auto& [member, time] : done.items()) {
      std::cout << "  done     " << member << "  " << time_of(done, member.c_str()) << "\n";
    }
    for (const std::string& member : texts_of(erasure, "open")) {
      std::cout << "  pending  " << member << "\n";
    }
  }
  return exit_done;
}

}  // namespace

void add_erase_commands(CLI::App& app, int& exit_code) {
  CLI::App* erase =
      app.add_subcommand("erase", "Permanently erase a path and its history on all members");
  auto options = std::make_shared<EraseOptions>();
  options->place.add_options(*erase)->required();
  erase->add_option("--author", options->author, "Record this author for the request")
      ->type_name("NAME")
      ->capture_default_str();
  erase
      ->add_option("--note", options->note,
                   "Record this reason; it is kept, so omit the data being erased")
      ->type_name("TEXT");
  erase->add_flag("--json", options->as_json,
                  "Print the result as JSON (docs/reference/commands.md)");
  erase->footer(
      "Each member removes the data from its state, history and files when it receives the\n"
      "request, and then reports completion. Hash chains remain verifiable. See\n"
      "docs/concepts/history.md.\n\n"
      "Examples:\n"
      "  rejoin erase --config node.toml /users/u17 --note 'request 4711'\n"
      "  rejoin erase --config node.toml /users/map:u17     name the type if already removed\n\n"
      "Exit codes: 0 the request was recorded, 1 it failed or the node is unreachable,\n"
      "2 usage error.");
  erase->callback([options, &exit_code] { exit_code = run_erase(*options); });

  CLI::App* erasures = app.add_subcommand("erasures", "List erasure requests and their progress");
  auto asked = std::make_shared<EraseOptions>();
  asked->place.add_space_options(*erasures);
  erasures->add_flag("--json", asked->as_json,
                     "Print the result as JSON (docs/reference/commands.md)");
  erasures->footer("Exit codes: 0 success, 1 the node is unreachable, 2 usage error.");
  erasures->callback([asked, &exit_code] { exit_code = run_erasures(*asked); });
}

}  // namespace rejoin::command
