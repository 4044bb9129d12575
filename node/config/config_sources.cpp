#include "rejoin/node/config_sources.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <iterator>

#include "config/endpoint_checks.h"
#include "config/overrides.h"
#include "config/spellings.h"
#include "config/stray_text.h"

namespace rejoin::node {
namespace {

constexpr std::string_view variable_prefix = "REJOIN_";
constexpr const char* config_variable = "REJOIN_CONFIG";
constexpr const char* default_origin = "default without a file";

using Environment = std::map<std::string, std::string>;

std::string variable_in(const Environment& environment, const std::string& name) {
  const auto found = environment.find(name);
  return found == environment.end() ? "" : found->second;
}

// Whether `key` is `outer`, or lies within it.
bool is_within(std::string_view key, std::string_view outer) {
  return key.starts_with(outer) &&
         (key.size() == outer.size() || std::string_view(".[:").find(key[outer.size()]) < 3);
}

// An empty value here would lose or expose data, and usually comes from an unset shell variable.
bool must_not_be_blank(const std::string& key) {
  constexpr std::array outer_keys = {"directory", "encryption", "access", "backup.url",
                                     "backup.encryption_secret"};
  return std::ranges::any_of(outer_keys, [&](const char* outer) { return is_within(key, outer); });
}

// A config, and which variables and flags have changed it.
class MergedConfig {
 public:
  explicit MergedConfig(toml::table from_file) : table_(std::move(from_file)) {}

  const toml::table& table() const { return table_; }

  Status set(const KeyPath& path, std::string_view given, const std::string& origin) {
    const std::string text(bare_value(given));
    if (text.empty() && given.find_first_of("\"'") == given.npos &&
        must_not_be_blank(path.full())) {
      return make_error(ErrorCode::malformed,
                        path.full() + R"(: the value is empty; to mean that, pass '""')", origin);
    }
    if (text.empty() && path.is_file) return {};
    const toml::table before = table_;
    if (Status done = set_key(table_, path, text); !done) {
      return make_error(done.error().code, done.error().message, origin);
    }
    std::erase_if(files_, [&](const auto& file) {
      return file.first == path.full() || before.at_path(file.first) != table().at_path(file.first);
    });
    if (path.is_file) files_[path.full()] = text;
    if (path.key == nullptr || path.key->kind != ConfigKey::Kind::table) {
      if (table_ != before) changes_.push_back({path.full(), origin, path.is_file});
      return {};
    }
    if (const toml::table* keys = table_.at_path(path.full()).as_table()) {
      for (const auto& [name, value] : *keys) {
        const std::string key = path.full() + '.' + std::string(name.str());
        if (before.at_path(key) != table().at_path(key)) {
          changes_.push_back({key, origin, path.is_file});
        }
      }
    }
    return {};
  }

  void set_default(std::string_view key, const std::string& text) {
    const std::optional<KeyPath> path = find_key(key, '.');
    if (path && !table_.at_path(key)) (void)set(*path, text, default_origin);
  }

  struct Change {
    std::string key;
    std::string origin;
    bool is_from_file;
  };
  // The last one that set the key, or a table around it. The key may be followed by a colon.
  const Change* change_of(std::string_view key) const {
    const auto last = std::find_if(changes_.rbegin(), changes_.rend(),
                                   [&](const Change& one) { return is_within(key, one.key); });
    return last == changes_.rend() ? nullptr : &*last;
  }

  // The file from which the key has its value; empty if there is none.
  std::string file_of(const std::string& key) const {
    const auto found = files_.find(key);
    return found == files_.end() ? "" : found->second;
  }

 private:
  toml::table table_;
  std::map<std::string, std::string> files_;  // by key
  std::vector<Change> changes_;
};

// ---- Variables ----

std::string variable_of(const ConfigKey& key) {
  std::string name = key.full();
  std::ranges::transform(name, name.begin(), [](char c) {
    return c == '.' ? '_' : c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  });
  return std::string(variable_prefix) + name;
}

bool is_in_list_of_tables(const ConfigKey& key) {
  return std::ranges::any_of(declared_keys(), [&](const ConfigKey& outer) {
    return outer.kind == ConfigKey::Kind::tables && is_within(key.table, outer.full());
  });
}

// Kubernetes defines these for every Service, such as one named rejoin or rejoin-http.
bool is_service_link(const std::string& name, const std::string& value) {
  return name.find("_SERVICE_") != std::string::npos || name.find("_PORT_") != std::string::npos ||
         (name.ends_with("_PORT") && value.find("://") != std::string::npos);
}

// The clients and other programs have REJOIN_ variables too, so only near misses are reported.
std::optional<std::string> warning_for(const std::string& name, const std::string& value) {
  if (is_service_link(name, value)) return std::nullopt;
  const std::string ignored = "ignoring the variable " + name + ", which names no key";
  bool is_in_table = false;
  for (const ConfigKey& key : declared_keys()) {
    if (is_in_list_of_tables(key)) continue;
    const std::string known = variable_of(key);
    const std::size_t slips_max = key.full().size() > 6 ? 2 : 1;
    if (known == name + "_MS" || edit_distance(name, known) <= slips_max) {
      return (ignored + "; did you mean ").append(known).append("?");
    }
    is_in_table = is_in_table || name.starts_with(known + '_');
  }
  return is_in_table ? std::optional(ignored) : std::nullopt;
}

// Warnings about the values of the variables that the node reads.
std::vector<std::string> find_stray_text(const ConfigSources& sources) {
  std::vector<std::string> warnings;
  for (const auto& [name, value] : sources.environment) {
    if (!name.starts_with(variable_prefix)) continue;
    const auto path = find_key(lower_case(name).substr(variable_prefix.size()), '_');
    if (!path && !(name == config_variable && sources.file.empty())) continue;
    const bool is_path = !path || path->is_file;
    const ConfigKey::Kind kind = is_path ? ConfigKey::Kind::text : path->key->kind;
    if (auto warning = stray_text_warning(name, value, kind)) warnings.push_back(*warning);
  }
  return warnings;
}

Status apply_variables(const Environment& environment, MergedConfig& config,
                       std::vector<std::string>& warnings) {
  struct Variable {
    KeyPath path;
    std::string name;
  };
  // In this order, a whole table comes before its keys, and a list grows one table at a time.
  std::map<std::vector<KeyPath::Part>, Variable> variables;
  for (const auto& [name, value] : environment) {
    if (!name.starts_with(variable_prefix)) continue;
    const auto path = find_key(lower_case(name).substr(variable_prefix.size()), '_');
    if (!path) {
      if (auto warning = warning_for(name, value)) warnings.push_back(*std::move(warning));
      continue;
    }
    const auto [other, is_new] = variables.try_emplace(path->parts, Variable{*path, name});
    if (is_new || bare_value(value).empty()) continue;
    if (!bare_value(environment.at(other->second.name)).empty()) {
      return make_error(ErrorCode::malformed,
                        "conflicts with " + other->second.name + "; set only one of them", name);
    }
    other->second = {*path, name};
  }
  for (const auto& [parts, variable] : variables) {
    Status set = config.set(variable.path, environment.at(variable.name), variable.name);
    if (!set) return set;
  }
  return {};
}

// ---- Flags ----

Status apply_setting(const ConfigSources::Setting& setting, MergedConfig& config) {
  std::string key = setting.key;  // "spaces[0].name" is how messages name it
  std::ranges::replace(key, '[', '.');
  std::erase(key, ']');
  if (const auto path = find_key(key, '.')) {
    return config.set(*path, setting.value, setting.origin);
  }
  const std::vector<std::string> known = config_keys();
  const auto nearest = std::ranges::min_element(
      known, {}, [&](const std::string& one) { return edit_distance(key, one); });
  return make_error(
      ErrorCode::malformed,
      setting.key + ": unknown key; " +
          (edit_distance(key, *nearest) <= 3 ? "did you mean \"" + *nearest + "\"?"
                                             : "`rejoin node --check` lists the keys"),
      setting.origin);
}

// ---- A node without a file ----

std::string default_directory(const Environment& environment) {
  const std::string data = variable_in(environment, "XDG_DATA_HOME");
  const std::string home = variable_in(environment, "HOME");
  if (data.starts_with('/')) return data + "/rejoin";
  return home.empty() || home == "/" ? "/var/lib/rejoin" : home + "/.local/share/rejoin";
}

std::string host_name() {
  std::array<char, HOST_NAME_MAX + 1> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

void apply_defaults(const Environment& environment, MergedConfig& config) {
  const toml::table& table = config.table();
  // A laptop's host name can change, and the node would then take its own store for a copy.
  const bool is_alone = !table.contains("peers") && !table.contains("overlay");
  config.set_default("name", is_alone ? "local" : host_name());
  config.set_default("directory", default_directory(environment));
  if (!table.contains("carry") && !table.contains("devices")) {
    const bool has_store = !table["directory"].value_or(std::string()).empty();
    config.set_default("spaces",
                       has_store ? "default" : R"([{name = "default", durable = false}])");
  }
  if (is_alone) config.set_default("http.listen", "127.0.0.1:7080");
  if (table.at_path("overlay.discover") && !table.at_path("overlay.leaf").value_or(false)) {
    config.set_default("listen", "tcp://0.0.0.0:7000");
  }
}

// ---- The effective configuration ----

bool is_secret(const ConfigKey& key) {
  const std::string& name = key.name;
  if (name == "proxy") return key.value.find('@') != std::string::npos;
  const auto is_in_name = [&](const char* word) { return name.find(word) != std::string::npos; };
  return key.kind == ConfigKey::Kind::text && !name.ends_with("_file") &&
         std::ranges::any_of(std::array{"secret", "password", "passphrase", "token"}, is_in_name);
}

std::string header_of(const std::string& table) {
  std::string name;
  bool is_index = false;
  for (const char c : table) {
    is_index = is_index || c == '[';
    if (!is_index) name += c;
    is_index = is_index && c != ']';
  }
  return table.ends_with(']') ? "[[" + name + "]]" : '[' + name + ']';
}

std::string effective_text(const MergedConfig& config, const ConfigReading& reading) {
  std::vector<std::pair<std::string, std::string>> tables;  // name and lines, outer ones first
  for (const ConfigKey& key : reading.keys) {
    const bool is_entry = is_within(key.table, "peers") || is_within(key.table, "keys");
    if (is_entry || key.kind == ConfigKey::Kind::table || key.kind == ConfigKey::Kind::tables) {
      continue;
    }
    auto table = std::ranges::find(tables, key.table, [](const auto& one) { return one.first; });
    if (table == tables.end()) table = tables.insert(table, {key.table, ""});
    const MergedConfig::Change* change = config.change_of(key.full());
    if (!config.table().at_path(key.full())) {
      table->second += "# " + key.name + (key.value.empty() ? " is not set" : " = " + key.value);
    } else {
      const bool is_hidden = is_secret(key) || (change != nullptr && change->is_from_file &&
                                                change->key == key.full());
      table->second += key.name + " = " + (is_hidden ? "\"(hidden)\"" : key.value);
      if (change != nullptr) table->second += "  # " + change->origin;
    }
    table->second += '\n';
  }
  std::string text;
  for (const auto& [name, lines] : tables) {
    text += name.empty() ? lines : '\n' + header_of(name) + '\n' + lines;
  }
  return text;
}

// ---- Loading ----

enum class Checks : std::uint8_t { values, values_and_endpoints };

Result<NodeOptions> read_checked_options(const toml::table& table, ConfigReading& reading,
                                         Checks checks) {
  Result<NodeOptions> options = read_options(table, reading);
  if (!options) return options;
  warn_of_unusable_advertise(*options, options->warnings);
  if (checks == Checks::values) return options;
  const Status usable = check_endpoints(*options, options->warnings);
  if (usable) return options;
  const Error& flaw = usable.error();
  const auto line = reading.lines.find(flaw.where);
  return make_error(
      ErrorCode::malformed, flaw.where + ": " + flaw.message,
      reading.source + (line == reading.lines.end() ? "" : ':' + std::to_string(line->second)));
}

Result<EffectiveConfig> merge_sources(const ConfigSources& sources, Checks checks) {
  const Environment& environment = sources.environment;
  std::string file = sources.file;
  if (file.empty()) file = bare_value(variable_in(environment, config_variable));
  Result<toml::table> from_file = file.empty() ? toml::table() : parse_config_file(file);
  if (!from_file) return from_file.error();
  MergedConfig config(*std::move(from_file));
  std::vector<std::string> warnings;
  if (Status set = apply_variables(environment, config, warnings); !set) return set.error();
  for (const ConfigSources::Setting& setting : sources.settings) {
    if (Status set = apply_setting(setting, config); !set) return set.error();
  }
  if (file.empty()) apply_defaults(environment, config);

  ConfigReading reading(file);
  Result<NodeOptions> options = read_checked_options(config.table(), reading, checks);
  if (!options) {
    Error error = options.error();
    const MergedConfig::Change* change = config.change_of(error.message);
    if (change == nullptr && !file.empty() && error.where != file + ":0") {
      return with_upgrade_hint(error);
    }
    error.where = change != nullptr ? change->origin : file;
    return error;
  }
  options->backup.access_key_id_file = config.file_of("backup.access_key_id");
  options->backup.secret_access_key_file = config.file_of("backup.secret_access_key");
  options->backup.session_token_file = config.file_of("backup.session_token");
  options->warnings.insert(options->warnings.end(), warnings.begin(), warnings.end());
  return EffectiveConfig{*std::move(options), file, effective_text(config, reading)};
}

// Stray text can make another key invalid, as a name does `members`, so any error mentions it.
Result<EffectiveConfig> load_with_warnings(const ConfigSources& sources, Checks checks) {
  std::vector<std::string> stray = find_stray_text(sources);
  Result<EffectiveConfig> config = merge_sources(sources, checks);
  if (config) {
    std::ranges::move(stray, std::back_inserter(config->options.warnings));
    return config;
  }
  Error error = config.error();
  for (const std::string& warning : stray) error.message.append(". ").append(warning);
  return error;
}

}  // namespace

ConfigSources ConfigSources::of_process(std::string file) {
  ConfigSources sources{.file = std::move(file)};
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const std::size_t equals = text.find('=');
    if (equals == std::string_view::npos) continue;
    sources.environment.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return sources;
}

std::vector<std::string> config_keys() {
  std::vector<std::string> names;
  for (const ConfigKey& key : declared_keys()) {
    if (!is_in_list_of_tables(key)) names.push_back(key.full());
  }
  return names;
}

Result<EffectiveConfig> load_config(const ConfigSources& sources) {
  return load_with_warnings(sources, Checks::values);
}

Result<EffectiveConfig> load_and_check_config(const ConfigSources& sources) {
  return load_with_warnings(sources, Checks::values_and_endpoints);
}

}  // namespace rejoin::node
