// Reads the tables of a config. Each call also declares its key: the variables, the flags and the
// output of `--check` derive from these calls, so a key must be read even if it is absent.
#pragma once

#include <toml++/toml.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "rejoin/api/options.h"
#include "rejoin/crdt/path.h"
#include "rejoin/node/quantities.h"
#include "text/toml_reader.h"

namespace rejoin::node {

inline constexpr std::int64_t interval_ms_max = 2'147'483'647;  // 24 days

struct ConfigKey {
  enum class Kind : std::uint8_t {
    text,
    boolean,
    quantity,  // an integer, or a string with a unit
    moment,
    list,    // of strings
    names,   // a table whose keys the user chooses
    table,   // [key]
    tables,  // [[key]]
  };
  std::string table;  // such as "http" or "spaces[0]"; empty at the top level
  std::string name;
  Kind kind;
  std::string value = {};  // in effect, as TOML; empty if the key is unset

  std::string full() const { return table.empty() ? name : table + '.' + name; }
};

// One pass over a config.
struct ConfigReading : TomlProblems {
  explicit ConfigReading(std::string from)
      : TomlProblems{.source = std::move(from), .code = ErrorCode::malformed} {}

  bool enters_absent_tables = false;  // so that `keys` lists all that exist
  std::vector<ConfigKey> keys;        // in the order in which they were read
};

// Of a string such as "1h30m", rounded up.
std::optional<std::int64_t> millis_of(const toml::node& node);

class ConfigTable : public TomlReader {
 public:
  ConfigTable(const toml::table& table, const std::string& name, ConfigReading& reading)
      : TomlReader(table, name, reading), table_name_(name), reading_(reading) {}

  void read(const std::string& key, std::string& value);
  void read(const std::string& key, bool& value);
  void read(const std::string& key, std::vector<std::string>& value);
  template <class Value, class Parse>
  void read(const std::string& key, Value& value, const std::string& expected, const Parse& parse) {
    TomlReader::read(key, value, expected, parse);
    declare(key, ConfigKey::Kind::quantity);
  }

  // Calls `each` with the table under this key, if there is one, and then reports unknown keys.
  template <class Each>
  void with_table(const std::string& key, const Each& each) {
    declare(key, ConfigKey::Kind::table);
    if (reading_.enters_absent_tables) return read_table(toml::table(), full(key), each);
    if (const toml::table* found = table(key)) read_table(*found, full(key), each);
  }

  // The same for every table of a list, [[key]], which has one table for each `item`.
  template <class Each>
  void with_tables(const std::string& key, const std::string& header, const std::string& item,
                   const Each& each) {
    declare(key, ConfigKey::Kind::tables);
    if (reading_.enters_absent_tables) return read_table(toml::table(), full(key), each);
    std::size_t index = 0;
    const std::string expected = "one [[" + header + "]] table for each " + item;
    for (const toml::table* found : tables(key, expected)) {
      read_table(*found, full(key) + '[' + std::to_string(index++) + ']', each);
    }
  }

  // A table whose keys are names that the user chooses. Null if it is absent.
  const toml::table* names(const std::string& key, const std::string& expected);
  void file(const std::string& key, std::string& into);  // or folder
  void milliseconds(const std::string& key, std::chrono::milliseconds& into,
                    std::int64_t most = interval_ms_max);
  void milliseconds_or_zero(const std::string& key, std::chrono::milliseconds& into);
  void bytes(const std::string& key, std::uint64_t& into, BytesForm form = {parse_size, size_hint});
  void integer(const std::string& key, std::int64_t least, std::int64_t& into);
  // In UTC where it names no zone; a day means its beginning.
  void moment(const std::string& key, std::optional<std::chrono::sys_seconds>& into);
  void path(const std::string& key, Type last, Path& into);
  // Records the value of a key that was changed after it had been read.
  void adjusted(const std::string& key, std::int64_t value);

 private:
  template <class Each>
  void read_table(const toml::table& found, const std::string& name, const Each& each) {
    ConfigTable inner(found, name, reading_);
    each(inner);
    inner.finish();
  }
  // `fallback` is the default, as TOML.
  void declare(const std::string& key, ConfigKey::Kind kind, std::string fallback = "");
  void read_millis(const std::string& key, std::chrono::milliseconds& into, std::int64_t least,
                   std::int64_t most);

  const std::string table_name_;
  ConfigReading& reading_;
};

Result<toml::table> parse_config(std::string_view text, const std::string& source);
Result<toml::table> parse_config_file(const std::string& path);
// Reads and validates every key (config.cpp).
Result<NodeOptions> read_options(const toml::table& table, ConfigReading& problems);
// Adds advice to the error for an unknown key in a file.
Error with_upgrade_hint(Error error);

}  // namespace rejoin::node
