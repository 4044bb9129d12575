#include "running_space.h"

#include <CLI/CLI.hpp>
#include <utility>
#include <vector>

#include "answer_fields.h"
#include "space_pages.h"
#include "typed_path.h"

namespace rejoin::command {
namespace {

constexpr std::size_t suggested_spaces_max = 20;

// The first spaces that are not the node's own, and "..." if there are more.
Result<std::vector<std::string>> names_of_spaces(node::AdminClient& client) {
  auto answer = ask_page(client, "spaces", {.limit = suggested_spaces_max});
  if (!answer) return answer.error();
  std::vector<std::string> names;
  for (const nlohmann::json& space : objects_of(*answer, "spaces")) {
    const std::string name = text_of(space, "name");
    if (!name.starts_with("rejoin.")) names.push_back(name);
  }
  if (!text_of(*answer, "next").empty()) names.emplace_back("...");
  return names;
}

}  // namespace

const char* const names_help =
    "Existing keys can be typed literally: /sessions/telegram:4711, '/files/my notes',\n"
    "/sessions/https://shop.example/t/9. In a new key, write '/' as %2F, and write ':' as %3A\n"
    "if the text before it is a type name.\n\n";

void RunningSpace::add_space_options(CLI::App& command) {
  node.add_options(command);
  command.add_option("--space", space, "Use this space (optional if the node has only one)")
      ->type_name("NAME");
}

CLI::Option* RunningSpace::add_options(CLI::App& command) {
  add_space_options(command);
  return command
      .add_option("path", path,
                  "Path, such as /sessions/s1/user. The last segment may specify a type\n"
                  "(/counter:calls); otherwise any type matches")
      ->type_name("PATH");
}

Result<nlohmann::json> RunningSpace::request(node::AdminClient& client,
                                             nlohmann::json request) const {
  request["space"] = space;
  if (space.empty()) {
    const auto names = names_of_spaces(client);
    if (!names) return names.error();
    if (names->size() != 1) {
      std::string all;
      for (const std::string& name : *names) all += (all.empty() ? "" : ", ") + name;
      return make_error(ErrorCode::invalid_argument,
                        all.empty()
                            ? "the node has no spaces"
                            : "the node has several spaces; choose one with --space: " + all);
    }
    request["space"] = names->front();
  }
  if (const auto typed = request.find("path"); typed != request.end()) {
    auto exact = exact_path(client, request["space"].get<std::string>(), typed->get<std::string>());
    if (!exact) return exact.error();
    *typed = *std::move(exact);
  }
  return request;
}

Result<nlohmann::json> RunningSpace::write_request(node::AdminClient& client,
                                                   nlohmann::json fields) const {
  if (const std::string typed = text_of(fields, "path"); typed != "/" && typed.ends_with('/')) {
    return make_error(ErrorCode::invalid_argument,
                      "the path has an empty last step. If the parent is meant, omit the slash; "
                      "for an empty name, write its type, as in /users/map:",
                      typed);
  }
  return request(client, std::move(fields));
}

}  // namespace rejoin::command
