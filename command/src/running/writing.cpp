#include "writing.h"

#include <CLI/CLI.hpp>
#include <iostream>
#include <utility>

#include "answer_fields.h"
#include "command.h"
#include "question.h"

namespace rejoin::command {
namespace {

using nlohmann::json;

// What a space would lose, for the question whether it is meant; empty where there is nothing.
std::string names_at_root(node::AdminClient& client, const std::string& space) {
  constexpr std::size_t named_max = 5;
  const auto answer = client.call({{"command", "children"}, {"space", space}});
  if (!answer) return "";
  const auto children = objects_of(*answer, "children");
  std::string names;
  for (std::size_t i = 0; i < children.size() && i < named_max; ++i) {
    names += (i == 0 ? "" : ", ") + line_of(children[i], "name");
  }
  return names + (children.size() > named_max ? ", ..." : "");
}

}  // namespace

void Writing::add_options(CLI::App& command) {
  command.add_option("--author", author, "Record this author in the history")
      ->type_name("NAME")
      ->capture_default_str();
  command.add_option("--note", note, "Record this reason in the history")->type_name("TEXT");
  command.add_flag("--json", as_json, "Print the write's dot and causal token");
}

void Writing::add_defaults(CLI::App& command) {
  command.add_flag("--defaults", defaults,
                   "Write as a default value, which is applied once even if several\n"
                   "nodes write it (docs/concepts/data-types.md)");
}

void Writing::add_yes(CLI::App& command) {
  command.add_flag("--yes,-y", yes, "Allow replacing a whole space, as a script must");
}

int Writing::write(json operation, bool replaces) const {
  auto client = place.node.connect();
  if (!client) return fail(client.error());
  const auto found = place.write_request(*client, {{"path", place.path}});
  if (!found) return fail(found.error());
  const std::string space = text_of(*found, "space"), path = text_of(*found, "path");
  if (replaces && path == "/" && !defaults) {
    const std::string names = yes ? "" : names_at_root(*client, space);
    const std::string loss = "the entire contents of space " + space + " on all nodes: " + names;
    if (!names.empty() && !is_confirmed("This replaces " + loss + ".")) {
      return fail("nothing was written. Pass --yes to replace " + loss);
    }
    operation["replace_space"] = yes || !names.empty();
  }
  operation["path"] = path;
  return commit(*client, space, json::array({std::move(operation)}));
}

int Writing::commit(node::AdminClient& client, const std::string& space,
                    const json& operations) const {
  json request = {{"command", "apply"}, {"space", space},    {"author", author},
                  {"note", note},       {"ops", operations}, {"wait", {{"durable", true}}}};
  if (defaults) request["defaults"] = true;
  const auto answer = client.call(request);
  if (!answer) return fail(answer.error());
  if (as_json) std::cout << answer->dump(2) << std::endl;
  return exit_done;
}

}  // namespace rejoin::command
