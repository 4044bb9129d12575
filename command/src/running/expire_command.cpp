// `rejoin expire`: gives, ends or shows the expiry of one thing in a running node.
#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "answer_fields.h"
#include "command.h"
#include "rejoin/node/quantities.h"
#include "rejoin/node/time_text.h"
#include "writing.h"

namespace rejoin::command {
namespace {

struct ExpireOptions {
  Writing writing;
  std::optional<std::string> after;
};

// Without its path.
nlohmann::json expiry_operation(std::string_view after) {
  if (after == "never") return {{"op", "persist"}};
  const auto time = node::parse_duration(after);
  if (!time) {
    throw CLI::ValidationError("AFTER",
                               std::string("expected ") + node::duration_hint + ", or never");
  }
  return {{"op", "expire"}, {"in_ms", std::chrono::ceil<std::chrono::milliseconds>(*time).count()}};
}

int run_expire(const ExpireOptions& options) {
  using nlohmann::json;
  json operation = options.after ? expiry_operation(*options.after) : json();
  const Writing& writing = options.writing;
  auto client = writing.place.node.connect();
  if (!client) return fail(client.error());
  const auto found = writing.place.write_request(*client, {{"path", writing.place.path}});
  if (!found) return fail(found.error());
  const std::string space = text_of(*found, "space"), path = text_of(*found, "path");
  const json query = {{"path", path}, {"as", "expiry"}};
  const auto answer =
      client->call({{"command", "read"}, {"space", space}, {"paths", json::array({query})}});
  if (!answer) return fail(answer.error());
  const json& there = answer->at("results").at(0);
  if (there.is_null())
    return fail(
        make_error(ErrorCode::not_found, "nothing exists at this path in space " + space, path));
  if (options.after) {
    operation["path"] = path;
    return writing.commit(*client, space, json::array({operation}));
  }
  const json& time = there.at("value");
  const std::string text = time.is_null() ? "never" : node::time_text(time.get<std::uint64_t>());
  std::cout << (writing.as_json ? time.dump() : text) << std::endl;
  return exit_done;
}

}  // namespace

void add_expire_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("expire", "Set or show a path's TTL");
  auto options = std::make_shared<ExpireOptions>();
  options->writing.place.add_options(*command)->required();
  command->add_option("after", options->after, "TTL, such as 90s, 1h30m or 30d; `never` removes it")
      ->type_name("AFTER");
  options->writing.add_options(*command);
  command->footer(
      std::string(
          "After the TTL, every node hides the path. The data is removed once all members' clocks\n"
          "have passed the deadline. Without AFTER, prints the expiry time (with --json, in\n"
          "milliseconds since the Unix epoch).\n\n") +
      names_help +
      "Examples:\n"
      "  rejoin expire --config node.toml /sessions/s1 30d\n"
      "  rejoin expire --config node.toml /sessions/s1\n"
      "  rejoin expire --config node.toml /sessions/s1 never\n\n"
      "Exit codes: 0 success, 1 the path does not exist or the node is unreachable,\n"
      "2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_expire(*options); });
}

}  // namespace rejoin::command
