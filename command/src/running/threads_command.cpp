// `rejoin threads`: lists the threads of the framework adapters, or prints one.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "answer_fields.h"
#include "command.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/time_text.h"
#include "running_space.h"

namespace rejoin::command {
namespace {

struct ThreadsOptions {
  RunningSpace place;
  std::string thread;
  std::string prefix;
  std::string branch;
  std::string cursor;
  std::size_t limit = 50;
  bool only_pending = false;
  bool is_full = false;
  bool as_json = false;
};

// Every line is indented, so that stored text cannot pose as a heading.
void print_indented(std::string_view text) {
  for (std::size_t at = 0, end = 0; at < text.size(); at = end + 1) {
    end = std::min(text.find('\n', at), text.size());
    std::cout << "    " << node::plain_text(text.substr(at, end - at)) << '\n';
  }
}

// These return nothing for a missing field, and otherwise begin with a separator.
std::string thread_time(const nlohmann::json& object) {
  const std::int64_t time_ms = integer_of(object, "time_ms").value_or(0);
  return time_ms > 0 ? "  " + node::time_text(static_cast<std::uint64_t>(time_ms)) : "";
}

std::string thread_label(const nlohmann::json& object, const char* key, const char* before) {
  return text_of(object, key).empty() ? "" : before + line_of(object, key);
}

void print_tool_call(const nlohmann::json& call) {
  std::cout << (flag_of(call, "approval") ? "  approval " : "  call ") << line_of(call, "name")
            << thread_label(call, "id", "  id ") << '\n';
  print_indented(text_of(call, "arguments"));
}

void print_thread_message(const nlohmann::json& message, bool with_id) {
  std::cout << '\n';
  if (message.contains("follows"))
    std::cout << "-- another branch, after the message " << line_of(message, "follows") << '\n';
  std::cout << '[' << line_of(message, "role") << ']' << thread_label(message, "name", " ")
            << thread_label(message, "answers", "  answers ")
            << (with_id ? thread_label(message, "id", "  id ") : "") << thread_time(message)
            << '\n';
  print_indented(text_of(message, "text"));
  for (const nlohmann::json& call : objects_of(message, "calls")) print_tool_call(call);
}

void print_thread(const nlohmann::json& thread) {
  std::cout << line_of(thread, "adapter") << " thread " << line_of(thread, "thread")
            << thread_time(thread) << '\n';
  for (const std::string& note : texts_of(thread, "notes"))
    std::cout << "Note: " << node::plain_text(note) << '\n';
  if (const auto branches = objects_of(thread, "branches"); branches.size() > 1) {
    std::cout << "\nBranches (select one with --branch):\n";
    for (const nlohmann::json& branch : branches) {
      std::cout << (text_of(branch, "id") == text_of(thread, "branch") ? "  * " : "    ")
                << line_of(branch, "id") << thread_time(branch)
                << (flag_of(branch, "abandoned") ? "  abandoned\n" : "\n");
    }
  }
  if (!text_of(thread, "next").empty())
    std::cout << "\nFor earlier messages, add --cursor " << line_of(thread, "next") << '\n';
  const std::vector<nlohmann::json> messages = objects_of(thread, "messages");
  const bool has_forks = std::ranges::any_of(
      messages, [](const nlohmann::json& message) { return message.contains("follows"); });
  for (const nlohmann::json& message : messages) print_thread_message(message, has_forks);
  if (const auto state = objects_of(thread, "state"); !state.empty()) {
    std::cout << "\nState:\n";
    for (const nlohmann::json& value : state)
      std::cout << "  " << line_of(value, "name") << ": " << line_of(value, "text") << '\n';
  }
  if (const auto pending = objects_of(thread, "pending"); !pending.empty()) {
    std::cout << "\nPending:\n";
    for (const nlohmann::json& call : pending) print_tool_call(call);
  }
}

void print_thread_line(const nlohmann::json& thread) {
  std::cout << line_of(thread, "path") << "  " << line_of(thread, "adapter") << thread_time(thread);
  if (integer_of(thread, "branches") > 1)
    std::cout << "  " << number(thread, "branches") << " branches";
  if (integer_of(thread, "approvals") > 0) std::cout << "  awaits approval";
  std::cout << '\n' << thread_label(thread, "preview", "    ");
  if (!text_of(thread, "preview").empty()) std::cout << '\n';
}

// A page of the node may be empty, so this asks until the limit is reached or the listing ends.
Result<nlohmann::json> collect_threads(node::AdminClient& client, nlohmann::json request,
                                       std::size_t limit) {
  nlohmann::json threads = nlohmann::json::array();
  request["command"] = "threads";
  do {
    request["limit"] = limit - threads.size();
    const auto page = client.call(request);
    if (!page) return page.error();
    for (nlohmann::json& one : objects_of(*page, "threads")) threads.push_back(std::move(one));
    request["cursor"] = page->value("next", nlohmann::json());
  } while (request["cursor"].is_string() && threads.size() < limit);
  return nlohmann::json{{"threads", std::move(threads)}, {"next", request["cursor"]}};
}

Result<std::string> path_of_thread(node::AdminClient& client, nlohmann::json request,
                                   const std::string& id) {
  constexpr std::size_t candidates_max = 10;
  if (id.empty() || id.starts_with('/')) return id;
  request["thread"] = id;
  const auto listing = collect_threads(client, std::move(request), candidates_max);
  if (!listing) return listing.error();
  const std::vector<nlohmann::json> found = objects_of(*listing, "threads");
  if (found.size() == 1) return text_of(found.front(), "path");
  if (found.empty())
    return make_error(ErrorCode::not_found, "no thread has this ID; `rejoin threads` lists them",
                      id);
  std::string paths;
  for (const nlohmann::json& one : found) paths += ' ' + text_of(one, "path");
  return make_error(ErrorCode::invalid_argument,
                    "several threads have this ID; pass one of the paths" + paths, id);
}

int list_threads(node::AdminClient& client, nlohmann::json request, const ThreadsOptions& options) {
  request["prefix"] = options.prefix;
  request["pending"] = options.only_pending;
  const auto listing = collect_threads(client, std::move(request), options.limit);
  if (!listing) return fail(listing.error());
  if (options.as_json) {
    std::cout << json_text(*listing, 2) << '\n';
    return exit_done;
  }
  const std::vector<nlohmann::json> threads = objects_of(*listing, "threads");
  for (const nlohmann::json& thread : threads) print_thread_line(thread);
  if (threads.empty()) std::cout << "no threads\n";
  if (!text_of(*listing, "next").empty())
    std::cout << "For more, add --cursor " << line_of(*listing, "next") << '\n';
  return exit_done;
}

int run_threads(const ThreadsOptions& options) {
  constexpr std::size_t full_text_bytes = std::size_t{1} << 20;
  auto client = options.place.node.connect();
  if (!client) return fail(client.error());
  auto request = options.place.request(*client, nlohmann::json::object());
  if (!request) return fail(request.error());
  const auto path = path_of_thread(*client, *request, options.thread);
  if (!path) return fail(path.error());
  if (!options.cursor.empty()) (*request)["cursor"] = options.cursor;
  if (path->empty()) return list_threads(*client, *std::move(request), options);

  request->update({{"command", "thread"},
                   {"path", *path},
                   {"branch", options.branch},
                   {"limit", options.limit}});
  if (options.is_full) (*request)["text_bytes"] = full_text_bytes;
  const auto thread = client->call(*request);
  if (!thread) return fail(thread.error());
  if (options.as_json) {
    std::cout << json_text(*thread, 2) << '\n';
  } else {
    print_thread(*thread);
  }
  return exit_done;
}

}  // namespace

void add_threads_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("threads", "List the threads of agent frameworks, or print one");
  auto options = std::make_shared<ThreadsOptions>();
  options->place.add_space_options(*command);
  CLI::Option* thread =
      command->add_option("thread", options->thread, "Print the thread with this ID or path")
          ->type_name("THREAD");
  command->add_option("--prefix", options->prefix, "List only the IDs that begin with TEXT")
      ->type_name("TEXT")
      ->excludes(thread);
  command->add_flag("--pending", options->only_pending, "List only threads that await an approval")
      ->excludes(thread);
  command->add_option("--branch", options->branch, "Print this branch, checkpoint or subagent")
      ->type_name("ID")
      ->needs(thread);
  command->add_flag("--full", options->is_full, "Cut texts after 1 MiB instead of 4000 bytes")
      ->needs(thread);
  command->add_option("--limit,-n", options->limit, "Print at most N threads or messages")
      ->type_name("N")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  command->add_option("--cursor", options->cursor, "Continue from an earlier output")
      ->type_name("CURSOR");
  command->add_flag("--json", options->as_json, "Print JSON");
  command->footer(
      "Reads what the adapters for LangGraph, the OpenAI Agents SDK, Google's ADK and the Claude\n"
      "Agent SDK have stored. A thread is printed with its last messages, tool calls, branches "
      "and\n"
      "pending approvals. Pickled and encrypted values are not decoded.\n\n"
      "Examples:\n"
      "  rejoin threads --config node.toml --pending\n"
      "  rejoin threads --config node.toml trip-1\n\n"
      "Exit codes: 0 success, 1 no such thread or the node is unreachable, 2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_threads(*options); });
}

}  // namespace rejoin::command
