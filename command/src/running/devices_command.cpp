// `rejoin devices`: lists, invites, revokes and removes the devices of a hub.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "answer_fields.h"
#include "command.h"
#include "device_summary.h"
#include "duration_option.h"
#include "rejoin/node/time_text.h"
#include "running_node.h"
#include "text/table.h"

namespace rejoin::command {
namespace {

constexpr char devices_exit_codes[] =
    "Exit codes: 0 success, 1 it failed or the hub is unreachable, 2 usage error.";

struct DevicesOptions {
  RunningNode node;
  std::string name;
  std::string alias;
  std::string names = "*";
  std::string state;
  std::string sort = "state";
  std::int64_t limit = 50;
  double valid_seconds = 3600;
  std::string author = "operator";
  bool as_json = false;
};

std::string nonzero(const nlohmann::json& device, const char* key) {
  return integer_of(device, key).value_or(0) > 0 ? number(device, key) : "";
}

// The hub runs on this machine, so it has the same clock.
std::string age_of_report(const nlohmann::json& device) {
  const std::optional<std::int64_t> millis = integer_of(device, "reported_ms");
  if (!millis) return "";
  const auto age =
      std::chrono::system_clock::now().time_since_epoch() - std::chrono::milliseconds(*millis);
  return std::to_string(std::max<std::int64_t>(0, age / std::chrono::seconds(1))) + " s ago";
}

int list_devices(const DevicesOptions& options) {
  nlohmann::json request{{"command", "devices"},
                         {"names", options.names},
                         {"sort", options.sort},
                         {"limit", options.limit}};
  if (!options.state.empty()) request["state"] = options.state;
  const auto answer = options.node.call(request);
  if (!answer) return fail(answer.error());
  if (options.as_json) {
    std::cout << answer->dump(2) << '\n';
    return exit_done;
  }
  const std::string summary = device_summary_text(object_of(*answer, "summary"));
  std::cout << (summary.empty() ? "no devices" : summary) << '\n';
  const std::vector<nlohmann::json> devices = objects_of(*answer, "devices");
  if (devices.empty()) return exit_done;

  Table table({"device", "state", "since", "hub", "reported", "lag", "unsent", "held", "reason"});
  for (const nlohmann::json& device : devices) {
    const std::optional<std::int64_t> since = integer_of(device, "since_ms");
    const std::string state = text_of(device, "state");
    table.add({line_of(device, "name"), state,
               since ? node::time_text(static_cast<std::uint64_t>(*since)) : "",
               line_of(device, "hub"), age_of_report(device),
               state == "behind" ? number(device, "lag") : nonzero(device, "lag"),
               nonzero(device, "unsent"), nonzero(device, "held"), line_of(device, "reason")});
  }
  std::cout << '\n';
  table.print(std::cout, "");
  const std::int64_t more = integer_of(*answer, "matching").value_or(0) - std::ssize(devices);
  if (more > 0) std::cout << "and " << more << " more; use --state, --names or --limit\n";
  return exit_done;
}

int invite_device(const DevicesOptions& options) {
  const auto valid = in_millis(options.valid_seconds);
  nlohmann::json request{{"command", "invite_device"},
                         {"name", options.name},
                         {"valid_ms", valid.count()},
                         {"author", options.author}};
  if (!options.alias.empty()) request["alias"] = options.alias;
  const auto answer = options.node.call(request);
  if (!answer) return fail(answer.error());
  std::cout << text_of(*answer, "token") << '\n';
  return exit_done;
}

int revoke_device(const DevicesOptions& options) {
  const auto answer = options.node.call(
      {{"command", "revoke_device"}, {"name", options.name}, {"author", options.author}});
  if (!answer) return fail(answer.error());
  std::cout << node::plain_text(options.name)
            << " was revoked; each other hub refuses it as soon as it is in sync with this one\n";
  return exit_done;
}

int remove_device(const DevicesOptions& options) {
  const auto answer = options.node.call(
      {{"command", "remove_device"}, {"name", options.name}, {"author", options.author}});
  if (!answer) return fail(answer.error());
  std::cout << node::plain_text(options.name) << " was revoked and removed from the list\n";
  return exit_done;
}

CLI::App& add_device_action(CLI::App& parent, const char* name, const char* description,
                            const std::shared_ptr<DevicesOptions>& options,
                            int (*run)(const DevicesOptions&), int& exit_code) {
  CLI::App* command = parent.add_subcommand(name, description);
  options->node.add_options(*command);
  if (run != list_devices) {
    command->add_option("NAME", options->name, "Name of the device")->required();
    command->add_option("--author", options->author, "Record this author for the change")
        ->type_name("NAME")
        ->capture_default_str();
  }
  command->footer(devices_exit_codes);
  command->callback([options, run, &exit_code] { exit_code = run(*options); });
  return *command;
}

}  // namespace

void add_devices_command(CLI::App& app, int& exit_code) {
  constexpr double year_seconds = 366 * 86'400;
  CLI::App* command =
      app.add_subcommand("devices", "List, invite, revoke or remove a hub's devices");
  command->require_subcommand(1);
  const auto options = std::make_shared<DevicesOptions>();

  CLI::App& list = add_device_action(*command, "list", "Show which devices are behind, and why",
                                     options, list_devices, exit_code);
  list.add_option("--names", options->names, "Show only the devices that match this pattern")
      ->type_name("PATTERN");
  list.add_option("--state", options->state, "Show only the devices in this state")
      ->type_name("STATE")
      ->check(CLI::IsMember(std::vector<std::string>(std::begin(node::device_state_names),
                                                     std::end(node::device_state_names))));
  list.add_option("--sort", options->sort, "Sort by this column")
      ->type_name("COLUMN")
      ->check(CLI::IsMember({"state", "name", "since", "lag"}))
      ->capture_default_str();
  list.add_option("--limit", options->limit, "Show at most this many devices")
      ->type_name("N")
      ->capture_default_str();
  list.add_flag("--json", options->as_json,
                "Print the result as JSON (docs/reference/commands.md)");

  CLI::App& invite =
      add_device_action(*command, "invite", "Print a single-use token for `rejoin enrol`", options,
                        invite_device, exit_code);
  invite.add_option("--as", options->alias, "Give it the spaces that the rules give to this name")
      ->type_name("NAME");
  invite.add_option("--valid", options->valid_seconds, "Let the token expire after this long")
      ->type_name("SECONDS")
      ->transform(duration_in_seconds())
      ->check(CLI::Range(0.001, year_seconds).description(""))
      ->capture_default_str();
  add_device_action(*command, "revoke", "Make all hubs refuse a device, and end its connections",
                    options, revoke_device, exit_code);
  add_device_action(*command, "remove", "Revoke a device, and take it off the list", options,
                    remove_device, exit_code);

  command->footer(std::string("See docs/how-to/fleets.md.\n\n"
                              "Examples:\n"
                              "  rejoin devices list --config hub.toml --state behind\n"
                              "  rejoin devices invite --config hub.toml shop-17 --valid 2h\n"
                              "  rejoin devices revoke --config hub.toml shop-17\n\n") +
                  devices_exit_codes);
}

}  // namespace rejoin::command
