// `rejoin remove`: removes one thing from a running node.
#include <CLI/CLI.hpp>
#include <chrono>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "answer_fields.h"
#include "command.h"
#include "typed_path.h"
#include "writing.h"

namespace rejoin::command {
namespace {

int remove_in_steps(const Writing& writing, node::AdminClient& client, nlohmann::json request) {
  constexpr std::chrono::milliseconds timeout = std::chrono::hours(1);
  request.update({{"command", "remove_in_steps"},
                  {"author", writing.author},
                  {"note", writing.note},
                  {"timeout_ms", timeout.count()}});
  const auto answer = client.call(request, 2 * timeout);
  if (!answer) return fail(answer.error());
  if (writing.as_json) std::cout << answer->dump(2) << '\n';
  return exit_done;
}

int run_remove(const Writing& writing, bool in_steps) {
  auto client = writing.place.node.connect();
  if (!client) return fail(client.error());
  const auto found = writing.place.write_request(*client, {{"path", writing.place.path}});
  if (!found) return fail(found.error());
  const std::string space = text_of(*found, "space"), path = text_of(*found, "path");
  if (path == "/") {
    return fail(
        make_error(ErrorCode::invalid_argument,
                   "cannot remove the root; to empty the space, run rejoin set --yes / '{}'"));
  }
  nlohmann::json operations = nlohmann::json::array();
  for (const Path& place : places_at(*client, space, path)) {
    operations.push_back({{"op", "remove"}, {"path", place.to_string()}});
  }
  if (operations.empty()) {
    return fail(
        make_error(ErrorCode::not_found, "nothing exists at this path in space " + space, path));
  }
  if (in_steps) return remove_in_steps(writing, *client, *found);
  return writing.commit(*client, space, operations);
}

}  // namespace

void add_remove_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("remove", "Remove a path and its subtree");
  auto writing = std::make_shared<Writing>();
  writing->place.add_options(*command)->required();
  writing->add_options(*command);
  auto in_steps = std::make_shared<bool>(false);
  command->add_flag("--in-steps", *in_steps,
                    "Use several commits, for a subtree that does not fit into memory");
  command->footer(
      std::string(
          "Waits until the removal is durable. If the space has history, the old value remains in "
          "it:\n"
          "`rejoin revert` restores the value and `rejoin erase` deletes it permanently.\n\n") +
      names_help +
      "Examples:\n"
      "  rejoin remove --config node.toml /sessions/s1/user\n\n"
      "Exit codes: 0 success, 1 the path does not exist or the node is unreachable,\n"
      "2 usage error.");
  command->callback(
      [writing, in_steps, &exit_code] { exit_code = run_remove(*writing, *in_steps); });
}

}  // namespace rejoin::command
