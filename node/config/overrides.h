// Sets keys of a config from text, as variables and flags give it.
#pragma once

#include <toml++/toml.h>

#include <compare>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/config_table.h"

namespace rejoin::node {

// Every key, with no indexes in the names of tables.
const std::vector<ConfigKey>& declared_keys();

// The way to one key.
struct KeyPath {
  struct Part {
    std::string name;
    std::optional<std::size_t> index = {};  // in a list of tables
    friend auto operator<=>(const Part&, const Part&) = default;
  };
  std::vector<Part> parts;
  const ConfigKey* key = nullptr;  // null for an entry of `peers` or `keys`
  bool is_file = false;            // the text names a file that contains the value

  std::string full() const;  // such as "spaces[0].name"
};

// Of "http.listen" or "spaces.0.name" with '.', and of "http_listen" or "spaces_0_name" with '_'.
std::optional<KeyPath> find_key(std::string_view name, char separator);

// `text` is a bare_value(). The error's message starts with the key.
Status set_key(toml::table& config, const KeyPath& path, std::string text);

}  // namespace rejoin::node
