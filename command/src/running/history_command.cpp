// `rejoin history|why|at|diff`: what a running node knows of the past of a space.
#include <CLI/CLI.hpp>
#include <cstdint>
#include <functional>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "answer_fields.h"
#include "command.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/time_text.h"
#include "running_space.h"

namespace rejoin::command {
namespace {

using nlohmann::json;

struct HistoryOptions {
  RunningSpace place;
  std::int64_t limit = 20;
  std::string until;
  std::string version;
  std::string from;
  std::string to = "now";
  bool as_json = false;
};

constexpr const char* versions_help =
    "VERSION is one of:\n"
    "  now                    the current state\n"
    "  2026-11-28T12:00:00Z   the state at that time\n"
    "  EVENT                  an event ID from `rejoin history`: the event and its causal past\n"
    "  before:EVENT           the state that the event's writer saw before writing\n"
    "  TOKEN                  a causal token\n\n";

// Where the window begins that the node keeps; empty: nothing has left it.
std::string beginning_of(const json& answer) {
  if (!answer.contains("begins_ms")) return "";
  return node::time_text(answer["begins_ms"].get<std::uint64_t>());
}

std::string event_text(const json& event) {
  if (!event.is_object()) return "a write whose event is not stored on this node";
  std::string text =
      node::time_text(event.value("time_ms", std::uint64_t{0})) + "  " + event.value("event", "");
  if (const std::string author = line_of(event, "author"); !author.empty()) {
    text += "  by " + author;
  }
  if (const std::string note = line_of(event, "note"); !note.empty()) text += "  (" + note + ")";
  return text;
}

// Of a reason, or of what it overwrote.
std::string writer_text(const json& reason, const std::string& beginning) {
  if (!reason.contains("left")) return event_text(reason.value("by", json()));
  return "written no later than " + beginning + ", outside the history retention window";
}

std::string write_text(const json& write) {
  const std::string kind = write.value("write", "");
  // Of what was erased, only the place above is known.
  std::string text = kind + (kind == "destroyed" ? " below " : " ") + write.value("path", "");
  for (const char* key : {"value", "values", "text", "total", "count", "element"}) {
    if (write.contains(key)) text += std::string(" ") + key + " " + json_text(write[key]);
  }
  return text;
}

// Completes the request by space and path.
int print_answer(const HistoryOptions& options, json request,
                 const std::function<void(const json&)>& print) {
  auto client = options.place.node.connect();
  if (!client) return fail(client.error());
  request["path"] = options.place.path;
  const auto whole = options.place.request(*client, std::move(request));
  if (!whole) return fail(whole.error());
  const auto answer = client->call(*whole);
  if (!answer) return fail(answer.error());
  if (options.as_json) {
    std::cout << answer->dump(2) << std::endl;
  } else {
    print(*answer);
  }
  return exit_done;
}

int run_history(const HistoryOptions& options) {
  json request = {{"command", "history"}};
  request["limit"] = options.limit;
  if (!options.until.empty()) request["until"] = options.until;
  return print_answer(options, request, [&](const json& answer) {
    for (const json& event : answer.value("events", json::array())) {
      std::cout << event_text(event) << "\n";
      for (const json& write : event.value("writes", json::array())) {
        std::cout << "    " << write_text(write) << "\n";
      }
    }
    const bool are_all = std::ssize(answer.value("events", json::array())) < options.limit;
    const std::string beginning = beginning_of(answer);
    if (are_all && !beginning.empty()) {
      std::cout << "events before " << beginning << " are outside the retention window\n";
    }
  });
}

int run_why(const HistoryOptions& options) {
  return print_answer(options, {{"command", "why"}}, [&](const json& answer) {
    for (const json& reason : answer.value("reasons", json::array())) {
      std::cout << reason.value("path", "");
      if (reason.contains("at")) {
        std::cout << " [" << reason["at"].dump() << ", " << reason["count"].dump() << " elements]";
      }
      const char* what = reason.contains("values") ? "values" : "value";
      std::cout << " = " << json_text(reason.value(what, json())) << "\n";
      if (!answer.value("history", true)) continue;
      std::cout << "    " << writer_text(reason, beginning_of(answer)) << "\n";
      for (const json& former : reason.value("overwrote", json::array())) {
        std::cout << "    overwrote "
                  << (former.contains("value") ? json_text(former["value"]) : std::string("?"))
                  << ", " << writer_text(former, beginning_of(answer)) << "\n";
      }
    }
    for (const json& lost : answer.value("superseded", json::array())) {
      std::cout << "superseded: " << lost.value("path", "") << " = "
                << json_text(lost.value("json", json())) << "\n";
      if (lost.value("by", json()).is_object()) {
        std::cout << "    " << event_text(lost["by"]) << "\n";
      } else if (lost.contains("time_ms")) {
        std::cout << "    " << node::time_text(lost.value("time_ms", std::uint64_t{0}))
                  << (lost.contains("node") ? "  on " + line_of(lost, "node") : "") << "\n";
      }
    }
  });
}

int run_at(const HistoryOptions& options) {
  json request = {{"command", "at"}};
  request["version"] = options.version;
  return print_answer(options, request, [&](const json& answer) {
    std::cout << json_text(answer.value("json", json()), 2) << "\n";
  });
}

int run_diff(const HistoryOptions& options) {
  json request = {{"command", "diff"}};
  request["from"] = options.from;
  request["to"] = options.to;
  return print_answer(options, request, [&](const json& answer) {
    for (const json& difference : answer.value("differences", json::array())) {
      std::cout << difference.value("path", "") << "\n";
      if (difference.contains("before"))
        std::cout << "  - " << json_text(difference["before"]) << "\n";
      if (difference.contains("after"))
        std::cout << "  + " << json_text(difference["after"]) << "\n";
    }
  });
}

std::shared_ptr<HistoryOptions> add_options(CLI::App& command) {
  auto options = std::make_shared<HistoryOptions>();
  options->place.add_options(command);
  command.add_flag("--json", options->as_json,
                   "Print the result as JSON (docs/reference/commands.md)");
  return options;
}

}  // namespace

void add_history_commands(CLI::App& app, int& exit_code) {
  CLI::App* history = app.add_subcommand("history", "List the events that changed a path");
  auto options = add_options(*history);
  history->add_option("--limit", options->limit, "Show only the latest N events")
      ->type_name("N")
      ->capture_default_str();
  history->add_option("--until", options->until, "Show only events included in this version")
      ->type_name("VERSION");
  history->footer(
      std::string("Requires a space with history (see docs/concepts/history.md).\n\n") +
      versions_help +
      "Examples:\n"
      "  rejoin history --config node.toml /sessions/s1\n"
      "  rejoin history --config node.toml --limit 1000 --json\n\n"
      "Exit codes: 0 success, 1 the node is unreachable or the history is unavailable,\n"
      "2 usage error.");
  history->callback([options, &exit_code] { exit_code = run_history(*options); });

  CLI::App* why = app.add_subcommand("why", "Show the events that produced a value");
  options = add_options(*why);
  why->footer(
      "For each part of the value, shows the event that wrote it and the values that it\n"
      "overwrote. It also lists the concurrent values that were superseded, which needs no history.\n\n"
      "Examples:\n"
      "  rejoin why --config node.toml /sessions/s1/preferences/register:seat\n\n"
      "Exit codes: 0 success, 1 the path does not exist or the node is unreachable,\n"
      "2 usage error.");
  why->callback([options, &exit_code] { exit_code = run_why(*options); });

  CLI::App* at = app.add_subcommand("at", "Print the value of a path at an earlier version");
  options = add_options(*at);
  at->add_option("--version", options->version, "Read at this version")
      ->type_name("VERSION")
      ->required();
  at->footer(
      versions_help +
      std::string("Examples:\n"
                  "  rejoin at --config node.toml --version 2026-11-28T12:00:00Z /sessions/s1\n\n"
                  "Exit codes: 0 success, 1 the version is unknown or the node is unreachable, 2 "
                  "usage error."));
  at->callback([options, &exit_code] { exit_code = run_at(*options); });

  CLI::App* diff = app.add_subcommand("diff", "Show the changes between two versions");
  options = add_options(*diff);
  diff->add_option("--from", options->from, "Compare from this version")
      ->type_name("VERSION")
      ->required();
  diff->add_option("--to", options->to, "Compare to this version")
      ->type_name("VERSION")
      ->capture_default_str();
  diff->footer(
      versions_help +
      std::string("Examples:\n"
                  "  rejoin diff --config node.toml --from 2026-11-28T12:00:00Z /sessions/s1\n\n"
                  "Exit codes: 0 success, 1 a version is unknown or the node is unreachable, 2 "
                  "usage error."));
  diff->callback([options, &exit_code] { exit_code = run_diff(*options); });
}

}  // namespace rejoin::command
