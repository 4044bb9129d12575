// `rejoin erase` and `rejoin erasures`: destroying content everywhere, and who has done it.
#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "answer_fields.h"
#include "command.h"
#include "rejoin/crdt/path.h"
#include "rejoin/node/space_names.h"
#include "rejoin/node/time_text.h"
#include "running_space.h"
#include "space_pages.h"

namespace rejoin::command {
namespace {

using nlohmann::json;

struct EraseOptions {
  RunningSpace place;
  std::string spaces;
  std::string author = "operator";
  std::string note;
  bool as_json = false;
};

// Runs the command in each space that matches --spaces, in pages, and goes on after a failure.
int for_each_space(const EraseOptions& options, node::AdminClient& client,
                   Status (*run)(const EraseOptions&, node::AdminClient&)) {
  SpacePage page{.prefix = options.spaces.substr(0, options.spaces.find('*'))};
  EraseOptions one = options;
  int exit_code = exit_done;
  do {
    const auto answer = ask_page(client, "spaces", page);
    if (!answer) return fail(answer.error());
    for (const json& space : objects_of(*answer, "spaces")) {
      const std::string name = text_of(space, "name");
      if (name.starts_with("rejoin.") || !node::matches(options.spaces, name)) continue;
      one.place.space = name;
      if (const Status done = run(one, client); !done)
        exit_code = fail("in space " + name + ": " + done.error().to_string());
    }
    page.after = text_of(*answer, "next");
  } while (!page.after.empty());
  if (!one.place.space.empty()) return exit_code;
  return fail(make_error(ErrorCode::not_found, "no space matches this pattern", options.spaces));
}

int run_in_spaces(const EraseOptions& options, Status (*run)(const EraseOptions&, node::AdminClient&)) {
  auto client = options.place.node.connect();
  if (!client) return fail(client.error());
  if (!options.spaces.empty()) return for_each_space(options, *client, run);
  const Status done = run(options, *client);
  return done ? exit_done : fail(done.error());
}

// With --spaces, each space has one line.
void print_json(const EraseOptions& options, json answer) {
  if (!options.spaces.empty()) answer["space"] = options.place.space;
  std::cout << answer.dump(options.spaces.empty() ? 2 : -1) << std::endl;
}

std::string space_label(const EraseOptions& options) {
  return options.spaces.empty() ? "" : node::plain_text(options.place.space) + ": ";
}

Status request_erasure(const EraseOptions& options, node::AdminClient& client) {
  REJOIN_TRY_ASSIGN(const json request,
                    options.place.write_request(client, {{"command", "erase"},
                                                         {"path", options.place.path},
                                                         {"author", options.author},
                                                         {"note", options.note},
                                                         {"wait", {{"durable", true}}}}));
  REJOIN_TRY_ASSIGN(const json answer, client.call(request));
  if (options.as_json) {
    print_json(options, answer);
  } else {
    std::cout << space_label(options) << "created erasure request " << text_of(answer, "erasure")
              << "; run `rejoin erasures` to see which members have completed it\n";
  }
  return {};
}

int run_erase(const EraseOptions& options) { return run_in_spaces(options, request_erasure); }

std::string time_of(const json& object, const char* key) {
  const auto millis = integer_of(object, key);
  return millis ? node::time_text(static_cast<std::uint64_t>(*millis)) : "?";
}

Status list_erasures(const EraseOptions& options, node::AdminClient& client) {
  REJOIN_TRY_ASSIGN(const json request, options.place.request(client, {{"command", "erasures"}}));
  REJOIN_TRY_ASSIGN(const json answer, client.call(request));
  if (options.as_json) {
    print_json(options, answer);
    return {};
  }
  const auto erasures = objects_of(answer, "erasures");
  if (erasures.empty()) std::cout << space_label(options) << "no erasure requests\n";
  for (const json& erasure : erasures) {
    std::cout << space_label(options) << text_of(erasure, "erasure") << "  "
              << time_of(erasure, "time_ms") << "  " << line_of(erasure, "author");
    if (const auto note = line_of(erasure, "note"); !note.empty()) std::cout << ": " << note;
    std::cout << "\n";
    const json done = object_of(erasure, "done_ms");
    for (const auto& [member, time] : done.items()) {
      std::cout << "  done     " << node::plain_text(member) << "  " << time_of(done, member.c_str()) << "\n";
    }
    for (const std::string& member : texts_of(erasure, "open")) {
      std::cout << "  pending  " << node::plain_text(member) << "\n";
    }
    const json lost = object_of(erasure, "lost");
    for (const auto& [device, reason] : lost.items()) {
      std::cout << "  lost     " << node::plain_text(device) << "  " << line_of(lost, device.c_str()) << "\n";
    }
  }
  return {};
}

void add_spaces_option(CLI::App& command, EraseOptions& options) {
  command.add_option("--spaces", options.spaces, "Use every space that matches this pattern")
      ->type_name("PATTERN")
      ->excludes("--space");
}

}  // namespace

void add_erase_commands(CLI::App& app, int& exit_code) {
  CLI::App* erase =
      app.add_subcommand("erase", "Permanently erase a path and its history on all members");
  auto options = std::make_shared<EraseOptions>();
  options->place.add_options(*erase)->required();
  add_spaces_option(*erase, *options);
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
      "  rejoin erase --config hub.toml --spaces 'shop-*' /customers/c1\n\n"
      "Exit codes: 0 the request was recorded, 1 it failed or the node is unreachable,\n"
      "2 usage error.");
  erase->callback([options, &exit_code] { exit_code = run_erase(*options); });

  CLI::App* erasures = app.add_subcommand("erasures", "List erasure requests and their progress");
  auto asked = std::make_shared<EraseOptions>();
  asked->place.add_space_options(*erasures);
  add_spaces_option(*erasures, *asked);
  erasures->add_flag("--json", asked->as_json,
                     "Print the result as JSON (docs/reference/commands.md)");
  erasures->footer("Exit codes: 0 success, 1 the node is unreachable, 2 usage error.");
  erasures->callback([asked, &exit_code] { exit_code = run_in_spaces(*asked, list_erasures); });
}

}  // namespace rejoin::command
