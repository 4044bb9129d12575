// `rejoin access`: makes, lists and removes the rules by which a node lets others in.
#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>

#include "access_file.h"
#include "command.h"
#include "rejoin/node/access_token.h"
#include "rejoin/node/config_sources.h"
#include "rejoin/node/quantities.h"
#include "text/table.h"

namespace rejoin::command {
namespace {

struct AccessOptions {
  std::string config;
  node::AccessRule rule;
  std::string may = "read";
  std::string expires = "never";
};

int report_rules(const std::string& config, const Result<bool>& is_running) {
  if (!is_running) return fail(is_running.error());
  std::cerr
      << "rejoin: updated " << config
      << (*is_running
              ? "; the running node has applied the change\n"
              : "; the node is not running, so the change applies at the next start or reload\n");
  return exit_done;
}

node::AccessRule rule_asked_for(const AccessOptions& options, const std::string& token) {
  node::AccessRule rule = options.rule;
  rule.token_hash = node::hash_of_access_token(token);
  const auto& names = node::permission_names;
  rule.may = static_cast<node::Permission>(std::ranges::find(names, options.may) - names.begin());
  if (options.expires != "never") {
    const auto time = node::parse_duration(options.expires);
    if (!time || *time > std::chrono::years(100)) {
      throw CLI::ValidationError(
          "--expires", "expected a duration such as 12h or 30d, up to 100 years, or never");
    }
    rule.expires =
        std::chrono::ceil<std::chrono::seconds>(std::chrono::system_clock::now() + *time);
  }
  // Judged as a node would, and said without the name of its table.
  const auto judged = node::NodeOptions::from_toml("name = \"any\"\n" + toml_of(rule));
  if (judged) return judged->access.front();
  const std::string& flaw = judged.error().message;
  throw CLI::ValidationError(flaw.substr(flaw.find('.') + 1));
}

int run_access_new(const AccessOptions& options) {
  const auto token = node::make_access_token();
  if (!token) return fail(token.error());
  const node::AccessRule rule = rule_asked_for(options, *token);
  if (options.config.empty()) {
    std::cerr << "# Add this to the config of every node that should accept the token:\n"
              << toml_of(rule);
  } else if (report_rules(options.config, add_access_rule(options.config, rule)) != exit_done) {
    return exit_failed;
  }
  std::cout << *token << std::endl;
  return exit_done;
}

int run_access_list(const std::string& config) {
  const auto loaded = node::load_config(node::ConfigSources::of_process(config));
  if (!loaded) return fail(loaded.error());
  Table table({"name", "may", "spaces", "paths", "expires"});
  for (const node::AccessRule& rule : loaded->options.access) {
    table.add({rule.name, std::string(node::permission_names[static_cast<std::size_t>(rule.may)]),
               CLI::detail::join(rule.spaces, " "), CLI::detail::join(rule.paths, " "),
               expiry_text(rule)});
  }
  table.print(std::cout, "");
  return exit_done;
}

}  // namespace

void add_access_command(CLI::App& app, int& exit_code) {
  CLI::App* access = app.add_subcommand("access", "Create, list and revoke HTTP access tokens");
  access->require_subcommand(1);
  access->footer(
      "`new` prints the token only once; the config file stores its hash. A running node applies\n"
      "changes immediately. Rules are not replicated: to accept a token on another node, copy its\n"
      "[[access]] table to that node's config file.\n\n"
      "Examples:\n"
      "  rejoin access new shop --config node.toml --space sessions --may write\n"
      "  rejoin access new audit --config node.toml --space '*' --path /sessions --expires 30d\n"
      "  rejoin access list --config node.toml\n"
      "  rejoin access remove audit --config node.toml\n\n"
      "Exit codes: 0 success, 1 the config file cannot be read or updated, 2 usage error.");
  auto options = std::make_shared<AccessOptions>();
  const auto add_config = [&](CLI::App* command) {
    return command->add_option("--config,-c", options->config, "Use this config file")
        ->type_name("FILE");
  };

  CLI::App* make = access->add_subcommand("new", "Create a token and its access rule");
  make->add_option("name", options->rule.name, "Token name, recorded as the author of its writes")
      ->required();
  add_config(make)->description("Add the rule to this config file (default: print the rule)");
  make->add_option("--space", options->rule.spaces,
                   "Allow this space; a trailing * matches any suffix (repeatable)")
      ->type_name("NAME")
      ->allow_extra_args(false);
  make->add_option("--path", options->rule.paths,
                   "Allow only this path and its subtree (repeatable; default: all)")
      ->type_name("PATH")
      ->allow_extra_args(false);
  make->add_option("--may", options->may, "Grant this permission; each includes the previous ones")
      ->check(CLI::IsMember({"read", "write", "operate"}))
      ->capture_default_str();
  make->add_option("--expires", options->expires,
                   "Expire the token after this duration, such as 12h or 30d")
      ->type_name("AFTER")
      ->capture_default_str();
  make->callback([options, &exit_code] { exit_code = run_access_new(*options); });

  CLI::App* list = access->add_subcommand("list", "List the configured access rules");
  add_config(list);
  list->callback([options, &exit_code] { exit_code = run_access_list(options->config); });

  CLI::App* remove =
      access->add_subcommand("remove", "Revoke a token by removing all rules with its name");
  remove->add_option("name", options->rule.name, "Rule name, as shown by `rejoin access list`")
      ->required();
  add_config(remove)->required();
  remove->callback([options, &exit_code] {
    exit_code =
        report_rules(options->config, remove_access_rules(options->config, options->rule.name));
  });
}

}  // namespace rejoin::command
