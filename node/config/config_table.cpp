#include "config/config_table.h"

#include <nlohmann/json.hpp>
#include <sstream>

#include "config/spellings.h"
#include "rejoin/node/config_sources.h"
#include "rejoin/node/text_file.h"

namespace rejoin::node {
namespace {

constexpr std::size_t config_bytes_max = 16U << 20;

// A JSON string is also a TOML string.
std::string toml_string(const std::string& text) {
  return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string on_one_line(const toml::node& node) {
  std::string text;
  const auto add = [&](const std::string& item) { text += (text.empty() ? "" : ", ") + item; };
  if (const auto* string = node.as_string()) return toml_string(string->get());
  if (const auto* array = node.as_array()) {
    for (const toml::node& item : *array) add(on_one_line(item));
    return '[' + text + ']';
  }
  if (const auto* table = node.as_table()) {
    for (const auto& [key, item] : *table) {
      add(toml_string(std::string(key.str())) + " = " + on_one_line(item));
    }
    return "{ " + text + " }";
  }
  std::ostringstream scalar;
  scalar << toml::node_view<const toml::node>(node);
  return scalar.str();
}

std::string unless_zero(std::int64_t number) { return number == 0 ? "" : std::to_string(number); }

// toml++ quotes what it cannot parse as a number or boolean, and that may be a secret.
std::string without_value(std::string_view description) {
  const std::string_view context = description.substr(0, description.find(':'));
  const bool is_unquoted = context.ends_with("integer") || context.ends_with("floating-point") ||
                           context.ends_with("boolean");
  if (!is_unquoted || description.find('\'') == description.npos) return std::string(description);
  return std::string(context) + ": the value is invalid; a string needs quotes";
}

}  // namespace

std::optional<std::int64_t> millis_of(const toml::node& node) {
  const auto time = parse_duration(node.value_or(std::string_view()));
  if (!time) return std::nullopt;
  return std::chrono::ceil<std::chrono::milliseconds>(*time).count();
}

void ConfigTable::declare(const std::string& key, ConfigKey::Kind kind, std::string fallback) {
  const toml::node* found = node(key);
  reading_.keys.push_back(
      {table_name_, key, kind, found != nullptr ? on_one_line(*found) : std::move(fallback)});
}

void ConfigTable::adjusted(const std::string& key, std::int64_t value) {
  for (ConfigKey& declared : reading_.keys) {
    if (declared.full() == full(key)) declared.value = std::to_string(value);
  }
}

void ConfigTable::read(const std::string& key, std::string& value) {
  declare(key, ConfigKey::Kind::text, value.empty() ? "" : toml_string(value));
  TomlReader::read(key, value);
}

void ConfigTable::read(const std::string& key, bool& value) {
  declare(key, ConfigKey::Kind::boolean, value ? "true" : "false");
  TomlReader::read(key, value);
}

void ConfigTable::read(const std::string& key, std::vector<std::string>& value) {
  declare(key, ConfigKey::Kind::list, value.empty() ? "" : nlohmann::json(value).dump());
  TomlReader::read(key, value);
}

const toml::table* ConfigTable::names(const std::string& key, const std::string& expected) {
  declare(key, ConfigKey::Kind::names);
  return table(key, expected);
}

void ConfigTable::file(const std::string& key, std::string& into) {
  read(key, into);
  into = with_home(into);
}

void ConfigTable::read_millis(const std::string& key, std::chrono::milliseconds& into,
                              std::int64_t least, std::int64_t most) {
  declare(key, ConfigKey::Kind::quantity, unless_zero(into.count()));
  std::int64_t millis = into.count();
  const std::string expected = "an integer number of milliseconds, at ";
  TomlReader::read(
      key, millis, expected + "least " + std::to_string(least) + ", or " + duration_hint,
      [&](const toml::node& found) {
        const auto count = found.is_integer() ? found.value<std::int64_t>() : millis_of(found);
        return count >= least ? count : std::nullopt;
      });
  if (millis > most) return fail(key, "expected " + expected + "most " + std::to_string(most));
  into = std::chrono::milliseconds(millis);
}

void ConfigTable::milliseconds(const std::string& key, std::chrono::milliseconds& into,
                               std::int64_t most) {
  read_millis(key, into, 1, most);
}

void ConfigTable::milliseconds_or_zero(const std::string& key, std::chrono::milliseconds& into) {
  read_millis(key, into, 0, interval_ms_max);
}

void ConfigTable::bytes(const std::string& key, std::uint64_t& into, BytesForm form) {
  declare(key, ConfigKey::Kind::quantity, unless_zero(static_cast<std::int64_t>(into)));
  TomlReader::read(key, into, form.hint, form);
}

void ConfigTable::integer(const std::string& key, std::int64_t least, std::int64_t& into) {
  declare(key, ConfigKey::Kind::quantity, unless_zero(into));
  TomlReader::read(key, into, "an integer, at least " + std::to_string(least),
                   [&](const toml::node& found) {
                     const auto number = found.value_exact<std::int64_t>();
                     return number >= least ? number : std::nullopt;
                   });
}

void ConfigTable::moment(const std::string& key, std::optional<std::chrono::sys_seconds>& into) {
  using namespace std::chrono;
  declare(key, ConfigKey::Kind::moment);
  const toml::node* found = node(key);
  if (found == nullptr) return;
  std::optional<toml::date_time> said = found->value<toml::date_time>();
  if (const auto date = found->value<toml::date>()) said.emplace(*date);
  if (!said) {
    return wrong_type(key, *found, "an unquoted date and time, such as 2027-01-31T18:00:00Z");
  }
  into = sys_days(year(said->date.year) / said->date.month / said->date.day) +
         hours(said->time.hour) + minutes(said->time.minute) + seconds(said->time.second) -
         minutes(said->offset ? said->offset->minutes : 0);
}

void ConfigTable::path(const std::string& key, Type last, Path& into) {
  declare(key, ConfigKey::Kind::text);
  const toml::node* found = node(key);
  if (found == nullptr) return;
  if (!found->is_string()) {
    return wrong_type(key, *found, "a path, such as " + key + " = \"/a/b\"");
  }
  Result<Path> path = Path::parse(found->as_string()->get(), last);
  if (!path) return fail(key, path.error().message);
  into = *std::move(path);
}

Result<toml::table> parse_config(std::string_view text, const std::string& source) try {
  return toml::table(toml::parse(text, source));
} catch (const toml::parse_error& error) {
  return make_error(ErrorCode::malformed, without_value(error.description()),
                    source + ":" + std::to_string(error.source().begin.line));
}

Result<toml::table> parse_config_file(const std::string& path) {
  const auto text = read_text(path, config_bytes_max);
  if (text) return parse_config(*text, path);
  Error error = text.error();
  constexpr std::string_view unreadable = "cannot be read";
  if (error.message.starts_with(unreadable)) {
    error.message.replace(0, unreadable.size(), "cannot read the config file");
  }
  return error;
}

Result<std::string> read_value_file(const std::string& path) {
  Result<std::string> text = read_text(path, config_bytes_max);
  if (!text) return text;
  // A secret that failed to arrive must not mean "none", which would turn encryption off.
  const std::string_view value = bare_value(*text);
  if (value.empty()) return make_error(ErrorCode::malformed, "is empty", path);
  return std::string(value);
}

Error with_upgrade_hint(Error error) {
  if (error.message.find("unknown key; valid keys") != std::string::npos) {
    error.message += "; if the file is for a newer release than " REJOIN_VERSION
                     ", upgrade first, or remove the key";
  }
  return error;
}

}  // namespace rejoin::node
