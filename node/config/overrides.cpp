#include "config/overrides.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>
#include <ranges>

#include "config/spellings.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/value.h"
#include "rejoin/node/config_sources.h"

namespace rejoin::node {
namespace {

using Kind = ConfigKey::Kind;

constexpr std::string_view file_suffix = "_file";
constexpr std::size_t nesting_max = 8;

Error wrong_value(const std::string& what) { return make_error(ErrorCode::malformed, what); }

template <class Number>
std::optional<Number> number_in(std::string_view text) {
  Number number = 0;
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || stop != text.data() + text.size()) return std::nullopt;
  return number;
}

auto keys_in(const std::string& table) {
  return declared_keys() |
         std::views::filter([table](const ConfigKey& key) { return key.table == table; });
}

// ---- Names ----

bool find_below(const std::string& table, std::string_view name, char separator, KeyPath& path) {
  for (const ConfigKey& key : keys_in(table)) {
    if (!name.starts_with(key.name)) continue;
    std::string_view rest = name.substr(key.name.size());
    path.parts.push_back({key.name});
    path.key = &key;
    if (rest.empty()) return true;
    if (rest.front() == separator) {
      rest.remove_prefix(1);
      if (key.kind == Kind::table && find_below(key.full(), rest, separator, path)) return true;
      // Not in variables: a Kubernetes Service named rejoin-peers defines REJOIN_PEERS_PORT.
      if (key.kind == Kind::names && separator == '.' && !rest.empty()) {
        path.parts.push_back({std::string(rest)});
        path.key = nullptr;
        return true;
      }
      const std::size_t end = rest.find(separator);
      if (key.kind == Kind::tables && end != std::string_view::npos) {
        const auto index = path.parts.back().index = number_in<std::size_t>(rest.substr(0, end));
        if (index && find_below(key.full(), rest.substr(end + 1), separator, path)) return true;
      }
    }
    path.parts.pop_back();
  }
  return false;
}

// ---- Values ----
// A toml::node cannot be held by value, so these append their result to an array.

std::vector<std::string> split_at_commas(std::string_view text) {
  std::vector<std::string> items;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find_first_of(",\n"), text.size());
    if (const auto item = bare_value(text.substr(0, end)); !item.empty()) items.emplace_back(item);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return items;
}

Status append_json(const nlohmann::json& json, toml::array& out) {
  constexpr double exact_max = 9e15;
  if (json.is_string()) {
    out.push_back(json.get<std::string>());
  } else if (json.is_boolean()) {
    out.push_back(json.get<bool>());
  } else if (json.is_number()) {  // Helm writes large integers as 1e+06
    const auto number = json.get<double>();
    const bool is_whole = std::abs(number) < exact_max && number == std::floor(number);
    is_whole ? out.push_back(static_cast<std::int64_t>(number)) : out.push_back(number);
  } else if (json.is_array()) {
    toml::array items;
    for (const nlohmann::json& item : json) {
      if (Status added = append_json(item, items); !added) return added;
    }
    out.push_back(std::move(items));
  } else if (json.is_object()) {
    toml::table table;
    for (const auto& [name, item] : json.items()) {
      toml::array one;
      if (item.is_null()) continue;
      if (Status added = append_json(item, one); !added) return added;
      table.insert(name, std::move(one.front()));
    }
    out.push_back(std::move(table));
  } else {
    return wrong_value("a list cannot contain null");
  }
  return {};
}

bool append_toml(std::string_view text, toml::array& out) {
  auto parsed = parse_config("value = " + std::string(text), "");
  if (!parsed || parsed->size() != 1) return false;
  out.push_back(std::move(*parsed->get("value")));
  return true;
}

// The messages do not quote the text, which may contain a secret.
Status append_structure(std::string_view text, toml::array& out) {
  nlohmann::json json;
  if (parse_json_into(text, json, nesting_max)) return append_json(json, out);
  if (append_toml(text, out)) return {};
  return wrong_value("the value is neither valid JSON nor an inline TOML array or table");
}

// JSON has no dates.
void parse_moments(toml::node& node, const std::string& table) {
  if (toml::array* items = node.as_array()) {
    for (toml::node& item : *items) parse_moments(item, table);
  } else if (toml::table* keys = node.as_table()) {
    for (const ConfigKey& key : keys_in(table)) {
      toml::node* value = keys->get(key.name);
      toml::array moment;
      if (value != nullptr && key.kind == Kind::moment && value->is_string() &&
          append_toml(value->as_string()->get(), moment)) {
        keys->insert_or_assign(key.name, std::move(moment.front()));
      }
    }
  }
}

Status append_short_form(const ConfigKey& key, std::string_view text, toml::array& out) {
  toml::array items;
  toml::table entries;
  for (const std::string& item : split_at_commas(text)) {
    const std::size_t equals = item.find('=');
    if (key.kind == Kind::list) {
      items.push_back(item);
    } else if (key.kind == Kind::tables) {
      items.push_back(toml::table{{keys_in(key.full()).front().name, item}});
    } else if (key.kind == Kind::names && equals != std::string::npos) {
      entries.insert_or_assign(bare_value(std::string_view(item).substr(0, equals)),
                               std::string(bare_value(std::string_view(item).substr(equals + 1))));
    } else {
      return wrong_value(key.kind == Kind::names
                             ? "expected NAME=VALUE,NAME=VALUE or a JSON object"
                             : "expected a JSON object or an inline TOML table, such as {}");
    }
  }
  const bool is_list = key.kind == Kind::list || key.kind == Kind::tables;
  is_list ? out.push_back(std::move(items)) : out.push_back(std::move(entries));
  return {};
}

// Appends nothing for an empty value, unless the key is a text.
Status append_value(const ConfigKey* key, std::string_view text, toml::array& out) {
  const bool is_structure =
      text.starts_with('{') ||  // but not "[::1]:7000"
      (text.starts_with('[') && text.find_first_of("\"'") != std::string_view::npos) ||
      text == "[]";
  if (key == nullptr && is_structure) return append_structure(text, out);
  if (key == nullptr || key->kind == Kind::text) {
    out.push_back(std::string(text));
  } else if (text.empty()) {
    return {};
  } else if (key->kind == Kind::boolean) {
    const std::string word = lower_case(text);
    const bool is_true = word == "true" || word == "yes" || word == "on" || word == "1";
    if (!is_true && word != "false" && word != "no" && word != "off" && word != "0") {
      return wrong_value("expected true or false");
    }
    out.push_back(is_true);
  } else if (key->kind == Kind::quantity) {
    const auto number = number_in<std::int64_t>(text);
    number ? out.push_back(*number) : out.push_back(std::string(text));
  } else if (key->kind == Kind::moment) {
    if (!append_toml(text, out))
      return wrong_value("expected a date, such as 2030-01-31T18:00:00Z");
  } else if (is_structure || (key->kind != Kind::list && text.starts_with('['))) {
    if (Status parsed = append_structure(text, out); !parsed) return parsed;
    parse_moments(out.back(), key->full());
  } else {
    return append_short_form(*key, text, out);
  }
  return {};
}

// Creates what is missing on the way to the last part.
Result<toml::table*> parent_of(toml::table& config, const KeyPath& path) {
  toml::table* table = &config;
  for (const KeyPath::Part& part : path.parts | std::views::take(path.parts.size() - 1)) {
    toml::node* next = nullptr;
    if (!part.index) {
      next = &table->emplace<toml::table>(part.name).first->second;
    } else if (auto* items = table->emplace<toml::array>(part.name).first->second.as_array()) {
      if (*part.index > items->size()) {
        return wrong_value(part.name + '[' + std::to_string(items->size()) +
                           "] is not set; number the tables from 0, without gaps");
      }
      if (*part.index == items->size()) items->push_back(toml::table());
      next = items->get(*part.index);
    }
    table = next != nullptr ? next->as_table() : nullptr;
    if (table == nullptr) return wrong_value(part.name + " is set to a value of the wrong type");
  }
  return table;
}

Status assign(toml::table& config, const KeyPath& path, const std::string& text) {
  if (!is_valid_utf8(text)) return wrong_value("the value is not valid UTF-8");
  toml::array value;
  if (Status parsed = append_value(path.key, text, value); !parsed || value.empty()) return parsed;
  const Result<toml::table*> parent = parent_of(config, path);
  if (!parent) return parent.error();
  const std::string& name = path.parts.back().name;
  auto* const present = (*parent)->get_as<toml::table>(name);
  if (path.key != nullptr && path.key->kind == Kind::table && present != nullptr &&
      value.front().is_table()) {
    for (auto&& [key, item] : *value.front().as_table()) {
      present->insert_or_assign(key, std::move(item));
    }
  } else {
    (*parent)->insert_or_assign(name, std::move(value.front()));
  }
  return {};
}

}  // namespace

const std::vector<ConfigKey>& declared_keys() {
  static const std::vector<ConfigKey> keys = [] {
    ConfigReading reading("");
    reading.enters_absent_tables = true;
    (void)read_options(toml::table(), reading);
    return std::move(reading.keys);
  }();
  return keys;
}

std::string KeyPath::full() const {
  std::string text;
  for (const Part& part : parts) {
    text += (text.empty() ? "" : ".") + part.name;
    if (part.index) text += '[' + std::to_string(*part.index) + ']';
  }
  return text;
}

std::optional<KeyPath> find_key(std::string_view name, char separator) {
  KeyPath path;
  if (find_below("", name, separator, path)) return path;
  if (!name.ends_with(file_suffix)) return std::nullopt;
  name.remove_suffix(file_suffix.size());
  path.is_file = true;
  return find_below("", name, separator, path) ? std::optional(path) : std::nullopt;
}

Status set_key(toml::table& config, const KeyPath& path, std::string text) {
  if (path.is_file) {
    Result<std::string> content = read_value_file(text);
    if (!content) return wrong_value(path.full() + ": " + text + ": " + content.error().message);
    text = *std::move(content);
  }
  const Status assigned = assign(config, path, text);
  return assigned ? assigned : wrong_value(path.full() + ": " + assigned.error().message);
}

}  // namespace rejoin::node
