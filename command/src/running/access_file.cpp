#include "access_file.h"

#include <dirent.h>
#include <sys/file.h>

#include <cctype>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <sstream>

#include "rejoin/node/access_token.h"
#include "rejoin/node/admin_client.h"
#include "rejoin/node/config_sources.h"
#include "rejoin/node/replace_file.h"
#include "rejoin/node/text_file.h"
#include "rejoin/node/time_text.h"

namespace rejoin::command {
namespace {

using AccessRules = std::vector<node::AccessRule>;

// Strings and lists of them are the same in TOML.
std::string toml_value(const nlohmann::json& value) {
  return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

// Comments and empty lines stay: they may be about what follows.
std::string without_tables_of(const std::string& name, const std::string& text,
                              const AccessRules& rules) {
  std::istringstream lines(text);
  std::string kept;
  std::size_t tables = 0;
  bool is_his = false;
  for (std::string line; std::getline(lines, line);) {
    std::string bare = line;
    std::erase_if(bare, [](char c) { return c == ' ' || c == '\t' || c == '\r'; });
    if (bare.starts_with('[')) {
      is_his =
          bare.starts_with("[[access]]") && tables < rules.size() && rules[tables++].name == name;
    }
    if (!is_his || bare.empty() || bare.starts_with('#')) kept += line + '\n';
  }
  return kept;
}

Result<bool> tell_node_its_rules(const std::string& socket, const std::string& text) {
  if (socket.empty()) return false;
  auto client = node::AdminClient::connect(socket);
  if (!client && client.error().code == ErrorCode::not_found) return false;
  const Status told = client ? Status(client->call({{"command", "load_access"}, {"config", text}}))
                             : Status(client.error());
  if (told) return true;
  return make_error(
      told.error().code,
      "the file was updated, but the node keeps its old rules until it is reloaded: " +
          told.error().message,
      socket);
}

// `change` does the same to the text and to the rules, which tells whether the text came out right.
Result<bool> change_rules(const std::string& config,
                          const std::function<Status(std::string&, AccessRules&)>& change) {
  for (const auto& [name, value] : node::ConfigSources::of_process().environment) {
    constexpr std::string_view prefix = "REJOIN_ACCESS_";
    const bool is_indexed = name.starts_with(prefix) && std::isdigit(name[prefix.size()] & 0x7F);
    if (value.empty() || !(is_indexed || name == "REJOIN_ACCESS" || name == "REJOIN_ACCESS_FILE")) {
      continue;
    }
    return make_error(ErrorCode::invalid_argument,
                      "this variable overrides the file's access rules; change it instead", name);
  }
  // One at a time, or a rule that was removed could come back. The file itself is replaced.
  const std::unique_ptr<DIR, int (*)(DIR*)> folder(
      ::opendir(std::filesystem::absolute(config).parent_path().c_str()), ::closedir);
  if (folder) ::flock(::dirfd(folder.get()), LOCK_EX);
  auto text = node::read_text(config);
  if (!text) return text.error();
  auto options = node::NodeOptions::from_toml(*text, config);
  if (!options) return options.error();
  if (auto changed = change(*text, options->access); !changed) return changed.error();
  if (const auto now = node::NodeOptions::from_toml(*text);
      !now || now->access != options->access) {
    return make_error(
        ErrorCode::invalid_argument,
        "the rules are not plain [[access]] tables; edit the file manually and reload the node",
        config);
  }
  if (auto written = node::replace_file(config, *text); !written) return written.error();
  return tell_node_its_rules(options->admin_socket_path(), *text);
}

}  // namespace

std::string toml_of(const node::AccessRule& rule) {
  std::string text =
      "[[access]]\nname = " + toml_value(rule.name) +
      "\ntoken_hash = " + toml_value(rule.token_hash) + "\nspaces = " + toml_value(rule.spaces) +
      "\npaths = " + toml_value(rule.paths) +
      "\nmay = " + toml_value(node::permission_names[static_cast<std::size_t>(rule.may)]) + '\n';
  return rule.expires ? text + "expires = " + expiry_text(rule) + '\n' : text;
}

std::string expiry_text(const node::AccessRule& rule) {
  if (!rule.expires) return "never";
  const std::chrono::milliseconds time = rule.expires->time_since_epoch();
  return node::time_text(static_cast<std::uint64_t>(time.count()));
}

Result<bool> add_access_rule(const std::string& config, const node::AccessRule& rule) {
  return change_rules(config, [&](std::string& text, AccessRules& rules) {
    const bool has_returns = text.find("\r\n") != std::string::npos;
    for (const char c : '\n' + toml_of(rule)) {
      if (c == '\n' && has_returns) text += '\r';
      text += c;
    }
    rules.push_back(rule);
    return Status();
  });
}

Result<bool> remove_access_rules(const std::string& config, const std::string& name) {
  return change_rules(config, [&](std::string& text, AccessRules& rules) -> Status {
    text = without_tables_of(name, text, rules);
    if (std::erase_if(rules, [&](const auto& rule) { return rule.name == name; }) > 0) return {};
    return make_error(ErrorCode::not_found, "no rule is named " + name + node::accents_hint(name),
                      config);
  });
}

}  // namespace rejoin::command
