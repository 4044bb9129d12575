// `rejoin completion bash`, and what its script asks for at every TAB.
#include <CLI/CLI.hpp>
#include <chrono>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "answer_fields.h"
#include "command.h"
#include "completion.h"
#include "rejoin/crdt/path.h"
#include "running_node.h"
#include "sim_command.h"
#include "space_pages.h"

namespace rejoin::command {
namespace {

using nlohmann::json;

// Bash splits at colons and equals signs as well as at blanks, so the line goes to `rejoin
// complete` as it is, and what bash counts as an earlier word is cut off the answers.
constexpr const char* bash_script =
    R"bash(# bash completion of rejoin: eval "$(rejoin completion bash)"
_rejoin() {
  local line=${COMP_LINE:0:COMP_POINT} candidate before
  local word=${line##*[[:space:]]}
  before=${word%"${word##*[:=]}"}
  [[ $COMP_WORDBREAKS == *:* ]] || before=${word%"${word##*=}"}
  COMPREPLY=()
  while IFS= read -r candidate; do
    if [[ $candidate == '<files>' ]]; then
      compopt -o filenames 2>/dev/null
      mapfile -t -O "${#COMPREPLY[@]}" COMPREPLY < <(compgen -f -- "${word#"$before"}")
      continue
    fi
    [[ $candidate == */ ]] && compopt -o nospace 2>/dev/null
    printf -v candidate %q "$candidate"
    COMPREPLY+=("${candidate#"$before"}")
  done < <("${COMP_WORDS[0]}" complete -- "$line" 2>/dev/null)
}
complete -F _rejoin rejoin
)bash";

constexpr std::chrono::seconds patience{2};

// ---- What only the node knows ----

Result<node::AdminClient> connect_to_node(const Line& line) {
  RunningNode node;
  if (const auto socket = line.values.find("socket"); socket != line.values.end()) {
    node.socket = socket->second;
  } else if (const auto config = line.values.find("config"); config != line.values.end()) {
    node.config = config->second;
  }
  return node.connect();
}

// What it answers to a request; nothing where it does not.
json ask(const Line& line, const json& request) {
  auto client = connect_to_node(line);
  if (!client) return json::object();
  auto answer = client->call(request, patience);
  return answer ? *std::move(answer) : json::object();
}

std::vector<std::string> names_in(const json& answer, const char* list) {
  std::vector<std::string> names;
  for (const json& item : objects_of(answer, list)) names.push_back(text_of(item, "name"));
  return names;
}

// The first page of the spaces that start with `prefix`.
std::vector<std::string> space_names(const Line& line, const std::string& prefix) {
  auto client = connect_to_node(line);
  if (!client) return {};
  const auto page = ask_page(*client, "spaces", {.prefix = prefix}, patience);
  return page ? names_in(*page, "spaces") : std::vector<std::string>();
}

std::vector<std::string> regions(const Line& line) {
  std::set<std::string> names;
  for (const json& member : objects_of(ask(line, {{"command", "members"}}), "members")) {
    const std::string region = text_of(member, "region");
    if (!region.empty()) names.insert(region);
  }
  return {names.begin(), names.end()};
}

// Children of the map that the path names up to its last slash. A map is offered with and without
// one behind it.
std::vector<std::string> paths(const Line& line) {
  const std::size_t slash = line.word.rfind('/');
  if (slash == std::string::npos) return {"/"};
  const std::string above = line.word.substr(0, slash + 1);
  std::string space;
  if (const auto given = line.values.find("space"); given != line.values.end()) {
    space = given->second;
  } else {
    for (const std::string& name : space_names(line, "")) {
      if (space.empty() && !name.starts_with("rejoin.")) space = name;
    }
  }
  const json answer = ask(line, {{"command", "children"},
                                 {"space", space},
                                 {"path", slash == 0 ? "/" : line.word.substr(0, slash)}});
  const bool typed = line.word.find(':', slash) != std::string::npos;
  std::vector<std::string> out;
  for (const json& child : objects_of(answer, "children")) {
    const auto type = parse_type(text_of(child, "type"));
    if (!type) continue;
    const std::string step = Path().child(*type, Value(text_of(child, "name"))).to_string();
    const std::string named = above + step.substr(typed ? 1 : step.find(':') + 1);
    out.push_back(named);
    if (*type == Type::map) out.push_back(named + "/");
  }
  return out;
}

// ---- The candidates ----

std::vector<std::string> named_values(const std::string& name, const Line& line) {
  if (name == "space") return space_names(line, line.word);
  if (name == "remove") return names_in(ask(line, {{"command", "members"}}), "members");
  if (name == "region") return regions(line);
  if (name == "path") return paths(line);
  if (name == "shell") return {"bash"};
  return {};
}

int run_complete(const CLI::App& app, const std::string& text) {
  const Line line = parse_line(app, text);
  if (line.command == app.get_subcommand("sim")) return exec_simulator({sim_completion_flag, text});
  print_completions(line, named_values);
  return exit_done;
}

}  // namespace

void add_completion_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("completion", "Print a shell completion script");
  auto shell = std::make_shared<std::string>();
  command->add_option("shell", *shell, "Shell to generate the script for")
      ->required()
      ->type_name("SHELL")
      ->check(CLI::IsMember({"bash"}));
  command->footer(
      "Completes subcommands, options and file names. Once the command line identifies a node, it\n"
      "also completes space names, member names and paths.\n\n"
      "Examples:\n"
      "  eval \"$(rejoin completion bash)\"       add this line to ~/.bashrc\n"
      "  rejoin completion bash > /etc/bash_completion.d/rejoin\n\n"
      "Exit codes: 0 success, 2 usage error.");
  command->callback([&exit_code] {
    std::cout << bash_script << std::flush;
    exit_code = exit_done;
  });

  CLI::App* complete = app.add_subcommand(
      "complete", "List completions for the script that `rejoin completion` prints");
  complete->group("");  // not in the help
  auto line = std::make_shared<std::string>();
  complete->add_option("line", *line)->required();
  complete->callback([&app, line, &exit_code] { exit_code = run_complete(app, *line); });
}

}  // namespace rejoin::command
