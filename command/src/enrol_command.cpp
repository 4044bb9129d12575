// `rejoin enrol`: creates a device's key, registers it with a hub, and writes its config file.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "command.h"
#include "duration_option.h"
#include "rejoin/api/options.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/enrolment.h"
#include "rejoin/node/key_file.h"
#include "rejoin/node/plain_text.h"
#include "rejoin/node/replace_file.h"
#include "rejoin/node/text_file.h"
#include "rejoin/transport/endpoint.h"

namespace rejoin::command {
namespace {

struct EnrolOptions {
  std::string token;
  std::string config;
  std::string directory;
  std::string site_address;
  transport::WssOptions wss;
  bool is_metered = false;
  double timeout_seconds = 60;
};

// Writes that waited for a hub can reach it as state. It then fetches their events from this
// window.
constexpr const char* device_history =
    "history = \"window\"\nhistory_days = 30\nhistory_bytes = \"16MB\"\n";

// A JSON string is also a TOML string.
std::string toml_string(const std::string& text) { return json_text(nlohmann::json(text)); }

std::string beside_config(const EnrolOptions& options, const char* extension) {
  return std::filesystem::absolute(options.config).replace_extension(extension).string();
}

std::string device_config(const EnrolOptions& options, const node::Enrolment& enrolment) {
  const std::string directory = options.directory.empty()
                                    ? beside_config(options, ".data")
                                    : std::filesystem::absolute(options.directory).string();
  std::string text = "name = " + toml_string(enrolment.name) +
                     "\ncluster = " + toml_string(enrolment.cluster) +
                     "\ndirectory = " + toml_string(directory) +
                     "\nkey_file = " + toml_string(beside_config(options, ".key")) +
                     "\nlisten = " + toml_string(options.site_address) + '\n';
  if (options.is_metered) text += "metered = true\n";
  text += "\n[overlay]\nleaf = true\n";
  if (!options.site_address.empty())
    text += "advertise = " + toml_string(options.site_address) + '\n';
  if (options.wss != transport::WssOptions()) text += "\n[wss]\n";
  if (!options.wss.proxy.empty()) text += "proxy = " + toml_string(options.wss.proxy) + '\n';
  if (!options.wss.ca_file.empty())
    text += "ca_file = " + toml_string(std::filesystem::absolute(options.wss.ca_file)) + '\n';
  std::string keys = "\n[keys]\n";
  text += "\n[peers]\n";
  for (const auto& [name, hub] : enrolment.hubs) {
    text += toml_string(name) + " = " + toml_string(hub.endpoint) + '\n';
    keys += toml_string(name) + " = " + toml_string(hub.public_key) + '\n';
  }
  text += keys;
  std::set<std::string> listed;
  for (const std::string& pattern : enrolment.write) {
    const bool is_name = pattern.find('*') == std::string::npos;
    const bool has_history = std::ranges::count(enrolment.write_with_history, pattern) > 0;
    if ((!is_name && !has_history) || !listed.insert(pattern).second) continue;
    text += is_name ? "\n[[spaces]]\nname = " : "\n[[carry]]\nspaces = ";
    text += toml_string(pattern) + '\n' + (has_history ? device_history : "");
  }
  return text + "\n# Whatever else the hubs allow.\n[[carry]]\nspaces = \"*\"\n";
}

int run_enrol(EnrolOptions options) {
  std::error_code unknown;
  if (std::filesystem::exists(options.config, unknown)) {
    return fail(make_error(ErrorCode::invalid_argument,
                           "the config file already exists; remove it, or choose another name",
                           options.config));
  }
  // The token works once, so the options are checked before it is used.
  if (Status valid = transport::check_proxy(options.wss.proxy); !valid) return fail(valid.error());
  if (Status valid = transport::check_ca_file(options.wss.ca_file); !valid)
    return fail(valid.error());
  const node::Enrolment example{
      "device", "cluster", {{"hub", {"tcp://hub:1", std::string(40, '0')}}}, {}, {}};
  const auto config =
      node::NodeOptions::from_toml(device_config(options, example), "--site-address");
  if (!config) return fail(config.error());
  // Only the syntax: a device may be enrolled before it is at its site.
  if (!config->listen.empty()) {
    if (Status valid = transport::check_listen(config->listen); !valid) return fail(valid.error());
  }
  if (options.token == "-") {
    Result<std::string> token = node::read_text("-");
    if (!token) return fail(token.error());
    options.token = *std::move(token);
  }

  const std::string key_file = beside_config(options, ".key");
  auto keys = node::read_key_file(key_file);
  if (!keys && keys.error().code == ErrorCode::not_found) keys = node::make_key_file(key_file);
  if (!keys) return fail(keys.error());
  const auto timeout = in_millis(options.timeout_seconds);
  const Result<node::Enrolment> enrolment =
      node::enrol(options.token, keys->public_key, timeout, options.wss);
  if (!enrolment) return fail(enrolment.error());
  const bool has_password = options.wss.proxy.find('@') != std::string::npos;
  const Status written =
      node::replace_file(options.config, device_config(options, *enrolment),
                         has_password ? node::Readers::owner : node::Readers::as_before);
  if (!written) return fail(written.error());
  std::cout << "enrolled as " << node::plain_text(enrolment->name)
            << "; start it with: rejoin node --config " << options.config << '\n';
  return exit_done;
}

}  // namespace

void add_enrol_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("enrol", "Enrol this device with a token from a hub");
  const auto options = std::make_shared<EnrolOptions>();
  command
      ->add_option("TOKEN", options->token, "From `rejoin devices invite`; - reads standard input")
      ->required();
  command
      ->add_option("--config,-c", options->config, "Write this config file, and the key beside it")
      ->type_name("FILE")
      ->required();
  command
      ->add_option("--directory,-d", options->directory,
                   "Keep the store here instead of beside the config file")
      ->type_name("DIR");
  command
      ->add_option("--site-address", options->site_address,
                   "Listen at this LAN address for the other devices at the site")
      ->type_name("HOST:PORT");
  command
      ->add_option("--proxy", options->wss.proxy,
                   "Reach a wss:// hub through this HTTP proxy (default: HTTPS_PROXY)")
      ->type_name("URL");
  command->add_option("--ca-file", options->wss.ca_file, "Also trust these CAs for a wss:// hub")
      ->type_name("FILE");
  command->add_flag("--metered", options->is_metered, "Minimize idle traffic");
  add_timeout_option(*command, options->timeout_seconds, "Wait at most this long for the hub");
  command->footer(
      "The device creates its own key, which never leaves it. If the command fails, it can be\n"
      "repeated with the same token. See docs/how-to/fleets.md.\n\n"
      "Examples:\n"
      "  rejoin enrol TOKEN --config /etc/rejoin/node.toml --directory /var/lib/rejoin\n\n"
      "Exit codes: 0 success, 1 the token is refused or the hub is unreachable, 2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_enrol(*options); });
}

}  // namespace rejoin::command
