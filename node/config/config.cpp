#include "config/config.h"

#include <toml++/toml.h>

#include <algorithm>
#include <map>
#include <optional>
#include <sstream>
#include <utility>
#include <vector>

#include "config/history_bounds.h"
#include "config/spellings.h"
#include "rejoin/node/access_token.h"
#include "rejoin/node/quantities.h"
#include "rejoin/node/text_file.h"

namespace rejoin::node {
namespace {

constexpr std::size_t config_bytes_max = 16u << 20;
constexpr std::int64_t interval_ms_max = 2'147'483'647;  // 24 days
constexpr std::int64_t absence_ms_max = std::int64_t{3650} * 24 * 3600 * 1000;

std::size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> row(b.size() + 1);
  for (std::size_t j = 0; j <= b.size(); ++j) row[j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    std::size_t diagonal = std::exchange(row[0], i);
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t change = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
      diagonal = std::exchange(row[j], std::min({row[j] + 1, row[j - 1] + 1, change}));
    }
  }
  return row.back();
}

// The known key that was probably meant, or all of them.
std::string suggestion(std::string_view key, const std::vector<std::string>& known) {
  const auto nearest = std::min_element(known.begin(), known.end(), [&](auto& a, auto& b) {
    return edit_distance(key, a) < edit_distance(key, b);
  });
  if (edit_distance(key, *nearest) <= std::max<std::size_t>(2, nearest->size() / 3)) {
    return "did you mean \"" + *nearest + "\"?";
  }
  std::string all;
  for (const std::string& name : known) all += (all.empty() ? "" : ", ") + name;
  return "valid keys: " + all;
}

// One file on its way to becoming options: where each key was found, and the first thing wrong.
struct Parsing {
  const std::string& source;
  std::map<std::string, toml::source_index> lines;
  std::optional<Error> error;
};

// Of a string such as "1h30m", rounded up.
std::optional<std::int64_t> millis_of(const toml::node& node) {
  const auto time = parse_duration(node.value_or(std::string_view()));
  if (!time) return std::nullopt;
  return std::chrono::ceil<std::chrono::milliseconds>(*time).count();
}

// Reads the keys of one table.
class TableReader {
 public:
  TableReader(const toml::table& table, std::string prefix, Parsing& parsing)
      : table_(table), prefix_(std::move(prefix)), parsing_(parsing) {}

  const toml::node* find(const std::string& key) {
    known_.push_back(key);
    const toml::node* node = table_.get(key);
    if (node != nullptr) parsing_.lines[prefix_ + key] = node->source().begin.line;
    return node;
  }

  void string(const std::string& key, std::string& into) {
    const toml::node* node = find(key);
    if (node == nullptr) return;
    if (const auto* text = node->as_string()) {
      into = text->get();
    } else {
      wrong(*node, key, "a string, such as " + key + " = \"...\"");
    }
  }

  // Or folder.
  void file(const std::string& key, std::string& into) {
    string(key, into);
    into = with_home(into);
  }

  void boolean(const std::string& key, bool& into) {
    const toml::node* node = find(key);
    if (node == nullptr) return;
    if (const auto* flag = node->as_boolean()) {
      into = flag->get();
    } else {
      wrong(*node, key, "true or false");
    }
  }

  void milliseconds(const std::string& key, std::chrono::milliseconds& into,
                    std::int64_t most = interval_ms_max) {
    const toml::node* node = find(key);
    if (node == nullptr) return;
    const auto millis = node->is_integer() ? node->value<std::int64_t>() : millis_of(*node);
    if (!millis || *millis < 1) {
      fail(node->source(), key,
           std::string("expected an integer number of milliseconds, at least 1, or ") +
               duration_hint);
    } else if (*millis > most) {
      fail(node->source(), key,
           "expected an integer number of milliseconds, at most " + std::to_string(most));
    } else {
      into = std::chrono::milliseconds(*millis);
    }
  }

  // A whole number, or a string that `parse` reads. `hint` describes the string.
  void bytes(const std::string& key, std::uint64_t& into, decltype(parse_size)* parse = parse_size,
             const char* hint = size_hint) {
    const toml::node* node = find(key);
    if (node == nullptr) return;
    const auto count = node->is_integer() ? node->value<std::uint64_t>()
                                          : parse(node->value_or(std::string_view()));
    if (!count) return fail(node->source(), key, std::string("expected ") + hint);
    into = *count;
  }

  // A whole number that is at least `least`.
  void integer(const std::string& key, std::int64_t least, std::int64_t& into) {
    const toml::node* node = find(key);
    if (node == nullptr) return;
    const auto* number = node->as_integer();
    if (number != nullptr && number->get() >= least) {
      into = number->get();
    } else {
      wrong(*node, key, "an integer, at least " + std::to_string(least));
    }
  }

  // In UTC where it names no zone; a day means its beginning.
  void moment(const std::string& key, std::optional<std::chrono::sys_seconds>& into) {
    using namespace std::chrono;
    const toml::node* node = find(key);
    if (node == nullptr) return;
    std::optional<toml::date_time> said = node->value<toml::date_time>();
    if (const auto date = node->value<toml::date>()) said.emplace(*date);
    if (!said) return wrong(*node, key, "an unquoted date and time, such as 2027-01-31T18:00:00Z");
    into = sys_days(year(said->date.year) / said->date.month / said->date.day) +
           hours(said->time.hour) + minutes(said->time.minute) +
           std::chrono::seconds(said->time.second) -
           minutes(said->offset ? said->offset->minutes : 0);
  }

  void path(const std::string& key, Type last, Path& into) {
    const toml::node* node = find(key);
    if (node == nullptr) return;
    const auto* text = node->as_string();
    if (text == nullptr) return wrong(*node, key, "a path, such as " + key + " = \"/a/b\"");
    Result<Path> path = Path::parse(text->get(), last);
    if (!path) return fail(node->source(), key, path.error().message);
    into = *std::move(path);
  }

  void strings(const std::string& key, std::vector<std::string>& into) {
    const toml::node* node = find(key);
    if (node == nullptr) return;
    const std::string expected = "a list of strings, such as " + key + " = [\"a\", \"b\"]";
    const toml::array* list = node->as_array();
    if (list == nullptr) return wrong(*node, key, expected);
    for (const toml::node& item : *list) {
      const auto* text = item.as_string();
      if (text == nullptr) return wrong(item, key, expected);
      into.push_back(text->get());
    }
  }

  // Null where the key is missing, or is no table.
  const toml::table* table(const std::string& key, const std::string& expected) {
    const toml::node* node = find(key);
    if (node == nullptr) return nullptr;
    if (!node->is_table()) wrong(*node, key, expected);
    return node->as_table();
  }

  // Calls each(table) for every table of a list, [[key]].
  template <class Each>
  void tables(const std::string& key, const std::string& expected, const Each& each) {
    const toml::node* node = find(key);
    if (node == nullptr) return;
    const toml::array* list = node->as_array();
    if (list == nullptr) return wrong(*node, key, expected);
    for (const toml::node& item : *list) {
      const toml::table* table = item.as_table();
      if (table == nullptr) return wrong(item, key, expected);
      each(*table);
    }
  }

  // After all keys that are known were asked for.
  void reject_unknown_keys() {
    for (const auto& [key, node] : table_) {
      const std::string name(key.str());
      if (std::find(known_.begin(), known_.end(), name) != known_.end()) continue;
      fail(key.source(), name, "unknown key; " + suggestion(name, known_));
      return;
    }
  }

  void fail(const toml::source_region& at, const std::string& key, const std::string& what) {
    if (parsing_.error) return;
    parsing_.error = make_error(ErrorCode::malformed, prefix_ + key + ": " + what,
                                parsing_.source + ":" + std::to_string(at.begin.line));
  }

  void wrong(const toml::node& node, const std::string& key, const std::string& expected) {
    std::ostringstream type;
    type << node.type();
    fail(node.source(), key, "expected " + expected + ", not " + article(type.str()));
  }

 private:
  static std::string article(const std::string& type) {
    const bool vowel = std::string_view("aeiou").find(type.front()) != std::string_view::npos;
    return (vowel ? "an " : "a ") + type;
  }

  const toml::table& table_;
  std::string prefix_;
  Parsing& parsing_;
  std::vector<std::string> known_;
};

// A table of name = "endpoint".
void read_peers(TableReader& top, Parsing& parsing, NodeOptions& options) {
  const toml::table* names = top.table("peers", "a table of name = \"endpoint\", such as [peers]");
  if (names == nullptr) return;
  TableReader reader(*names, "peers.", parsing);
  for (const auto& [key, value] : *names) {
    const std::string name(key.str());
    const toml::table* said = value.as_table();
    // A name with dots and without quotes makes a table, too.
    if (said == nullptr || !(said->contains("endpoint") || said->contains("metered"))) {
      reader.string(name, options.peers[name]);
      continue;
    }
    TableReader link(*reader.find(name)->as_table(), "peers." + name + '.', parsing);
    bool metered = false;
    link.string("endpoint", options.peers[name]);
    link.boolean("metered", metered);
    link.reject_unknown_keys();
    if (metered) options.metered_peers.push_back(name);
  }
}

// A table of name = "public key", or a list of them while one is changed.
void read_keys(TableReader& top, Parsing& parsing, NodeOptions& options) {
  const toml::table* names = top.table("keys", "a table of name = \"public key\", such as [keys]");
  if (names == nullptr) return;
  TableReader reader(*names, "keys.", parsing);
  for (const auto& [key, value] : *names) {
    const std::string name(key.str());
    if (!value.is_array()) {
      reader.string(name, options.keys[name]);
      continue;
    }
    std::vector<std::string> keys;
    reader.strings(name, keys);
    if (keys.empty())
      return reader.fail(value.source(), name, "the list must contain at least one public key");
    options.keys[name] = keys.front();
    if (keys.size() > 1) options.further_keys[name].assign(keys.begin() + 1, keys.end());
  }
}

void read_overlay(TableReader& top, Parsing& parsing, NodeOptions& options) {
  const toml::table* overlay = top.table("overlay", "a table, [overlay]");
  if (overlay == nullptr) return;
  options.overlay.emplace();
  TableReader reader(*overlay, "overlay.", parsing);
  reader.string("advertise", options.overlay->advertise);
  reader.string("region", options.overlay->region);
  reader.boolean("leaf", options.overlay->leaf);
  reader.integer("neighbours", 1, options.overlay->neighbours);
  reader.integer("leaves_max", 0, options.overlay->leaves_max);
  reader.milliseconds("remove_dead_after_ms", options.overlay->remove_dead_after, absence_ms_max);
  reader.reject_unknown_keys();
}

void read_metrics(TableReader& top, Parsing& parsing, NodeOptions& options) {
  const toml::table* metrics = top.table("metrics", "a table, [metrics]");
  if (metrics == nullptr) return;
  TableReader reader(*metrics, "metrics.", parsing);
  reader.string("listen", options.metrics_listen);
  reader.reject_unknown_keys();
}

void read_http(TableReader& top, Parsing& parsing, HttpConfig& into) {
  const toml::table* table = top.table("http", "a table, [http]");
  if (table == nullptr) return;
  TableReader reader(*table, "http.", parsing);
  reader.string("listen", into.listen);
  reader.strings("hosts", into.hosts);
  reader.strings("origins", into.origins);
  reader.file("certificate_file", into.certificate_file);
  reader.file("key_file", into.key_file);
  reader.integer("connections_max", 0, into.connections_max);
  reader.milliseconds("client_timeout_ms", into.client_timeout);
  reader.reject_unknown_keys();
}

void read_access(TableReader& top, Parsing& parsing, NodeOptions& options) {
  top.tables("access", "one [[access]] table for each token", [&](const toml::table& table) {
    TableReader reader(table, access_key(options.access.size()), parsing);
    AccessRule& rule = options.access.emplace_back();
    std::string may = "read";
    reader.string("name", rule.name);
    reader.string("token_hash", rule.token_hash);
    reader.strings("spaces", rule.spaces);
    if (table.contains("paths")) rule.paths.clear();
    reader.strings("paths", rule.paths);
    reader.string("may", may);
    reader.moment("expires", rule.expires);
    reader.reject_unknown_keys();
    const auto* known = std::ranges::find(permission_names, lower_case(may));
    if (known == permission_names.end()) {
      return reader.fail(table.get("may")->source(), "may",
                         "expected \"read\", \"write\" or \"operate\"");
    }
    rule.may = static_cast<Permission>(known - permission_names.begin());
  });
}

void read_answers(TableReader& space, const std::string& prefix, Parsing& parsing,
                  SpaceConfig& into) {
  const char* expected = "one [[spaces.answers]] table for each bounded counter";
  space.tables("answers", expected, [&](const toml::table& table) {
    TableReader reader(table, answer_key(prefix, into.answers.size()), parsing);
    AnswerRule rule;
    reader.path("counter", Type::bounded_counter, rule.counter);
    reader.integer("keep", 0, rule.keep);
    reader.reject_unknown_keys();
    if (table.get("counter") == nullptr) {
      reader.fail(table.source(), "counter",
                  "is missing; every [[spaces.answers]] requires a counter");
    }
    into.answers.push_back(std::move(rule));
  });
}

// Leaves it as it is where nothing is said.
void read_history(TableReader& reader, const toml::table& table,
                  std::optional<HistoryPolicy>& history) {
  std::string policy;
  std::int64_t days = 0;
  std::uint64_t bytes = 0;
  reader.string("history", policy);
  policy = lower_case(policy);
  reader.integer("history_days", 1, days);
  reader.bytes("history_bytes", bytes);
  const auto fail = [&](const char* key, const std::string& what) {
    reader.fail(table.get(key)->source(), key, what);
  };
  if (table.get("history_bytes") && std::cmp_less(bytes, history_bytes_min)) {
    fail("history_bytes", "must be at least " + std::to_string(history_bytes_min) + " bytes");
  }
  for (const char* bound : {"history_days", "history_bytes"}) {
    if (policy != "window" && table.get(bound)) fail(bound, "applies only to history = \"window\"");
  }
  if (!table.get("history")) return;
  if (policy == "none" || policy == "full") {
    history = policy == "full";
  } else if (policy != "window") {
    fail("history",
         "\"" + policy + "\" is not a history policy; expected \"none\", \"window\" or \"full\"");
  } else if (days == 0 && bytes == 0) {
    fail("history", "a window requires history_days, history_bytes, or both");
  } else if (days > history_days_max) {
    fail("history_days", "must be at most " + std::to_string(history_days_max));
  } else {
    history = HistoryPolicy::window(std::chrono::hours(24 * days), bytes);
  }
}

void read_spaces(TableReader& top, Parsing& parsing, NodeOptions& options) {
  top.tables("spaces", "one [[spaces]] table for each space", [&](const toml::table& table) {
    SpaceConfig space;
    TableReader reader(table, space_key(options.spaces.size()), parsing);
    reader.string("name", space.name);
    reader.boolean("durable", space.durable);
    read_history(reader, table, space.history);
    read_answers(reader, space_key(options.spaces.size()), parsing, space);
    reader.reject_unknown_keys();
    if (table.get("name") == nullptr) {
      reader.fail(table.source(), "name", "is missing; every [[spaces]] requires a name");
    }
    options.spaces.push_back(std::move(space));
  });
}

void read_carried(TableReader& top, Parsing& parsing, NodeOptions& options) {
  top.tables("carry", "one [[carry]] table for each pattern", [&](const toml::table& table) {
    SpacePattern carried;
    TableReader reader(table, carry_key(options.carried.size()), parsing);
    reader.string("spaces", carried.pattern);
    reader.boolean("durable", carried.durable);
    std::optional<HistoryPolicy> history;
    read_history(reader, table, history);
    carried.history = history.value_or(false);
    reader.reject_unknown_keys();
    options.carried.push_back(std::move(carried));
  });
}

void read_device_bounds(TableReader& top, NodeOptions& options) {
  top.bytes("memory_max", options.memory_max);
  top.milliseconds("sync_every_ms", options.sync_every, sync_every_max.count());
  const toml::node* node = top.find("sync_every");
  if (node == nullptr) return;
  const auto time = millis_of(*node);
  if (!time) {
    return top.fail(node->source(), "sync_every", std::string("expected ") + duration_hint);
  }
  if (options.sync_every.count() > 0) {
    return top.fail(node->source(), "sync_every",
                    "conflicts with sync_every_ms; set only one of them");
  }
  options.sync_every = std::chrono::milliseconds(*time);
}

// A peer must not time out between two exchanges. A key that the file leaves out is adjusted to the
// other one. If the file has both, the timeout is raised, with a warning.
void fit_timeout_to_exchanges(const toml::table& table, NodeOptions& options) {
  constexpr auto intervals = defaults::peer_timeout / defaults::exchange_interval;
  if (options.exchange_interval <= options.peer_timeout) return;
  if (table.contains("exchange_interval_ms")) {
    options.peer_timeout = intervals * options.exchange_interval;
    if (!table.contains("peer_timeout_ms")) return;
    options.warnings.push_back(
        "exchange_interval_ms exceeds peer_timeout_ms, so peers would time out between two "
        "anti-entropy rounds; using peer_timeout_ms = " +
        std::to_string(options.peer_timeout.count()) + ". Raise or remove peer_timeout_ms");
  } else {
    options.exchange_interval =
        std::max(options.peer_timeout / intervals, std::chrono::milliseconds(1));
  }
}

}  // namespace

std::string NodeOptions::admin_socket_path() const {
  return admin_socket.empty() && !directory.empty() ? directory + "/admin.sock" : admin_socket;
}

Result<NodeOptions> NodeOptions::from_toml(std::string_view text, const std::string& source) {
  toml::table table;
  try {
    table = toml::parse(text, source);
  } catch (const toml::parse_error& error) {
    return make_error(ErrorCode::malformed, std::string(error.description()),
                      source + ":" + std::to_string(error.source().begin.line));
  }

  NodeOptions options;
  Parsing parsing{source, {}, {}};
  TableReader top(table, "", parsing);
  top.string("name", options.name);
  top.string("cluster", options.cluster);
  top.string("listen", options.listen);
  top.file("directory", options.directory);
  top.boolean("set_aside_damaged_store", options.set_aside_damaged_store);
  top.file("admin_socket", options.admin_socket);
  top.strings("members", options.members);
  top.milliseconds("exchange_interval_ms", options.exchange_interval);
  top.milliseconds("peer_timeout_ms", options.peer_timeout);
  fit_timeout_to_exchanges(table, options);
  top.milliseconds("idle_interval_ms", options.idle_interval);
  top.boolean("metered", options.metered);
  top.milliseconds("member_away_after_ms", options.member_away_after, absence_ms_max);
  top.milliseconds("forget_after_ms", options.forget_after, absence_ms_max);
  top.milliseconds("clock_ahead_max_ms", options.clock_ahead_max);
  top.milliseconds("acknowledge_within_ms", options.acknowledge_within);
  top.bytes("link_bytes_per_second", options.link_bytes_per_second, parse_bandwidth,
            bandwidth_hint);
  read_device_bounds(top, options);
  top.string("log_level", options.log_level);
  top.string("log_format", options.log_format);
  top.file("key_file", options.key_file);
  read_peers(top, parsing, options);
  read_keys(top, parsing, options);
  read_overlay(top, parsing, options);
  read_metrics(top, parsing, options);
  read_http(top, parsing, options.http);
  read_access(top, parsing, options);
  read_spaces(top, parsing, options);
  read_carried(top, parsing, options);
  top.reject_unknown_keys();
  if (parsing.error) return *parsing.error;
  canonicalize(options);
  if (const auto valid = validate(options); !valid) {
    const Error& flaw = valid.error();
    const auto line = parsing.lines.find(flaw.where);
    return make_error(
        ErrorCode::malformed, flaw.where + ": " + flaw.message,
        line == parsing.lines.end() ? source : source + ":" + std::to_string(line->second));
  }
  return options;
}

Result<NodeOptions> NodeOptions::from_toml_file(const std::string& path) {
  const auto text = read_text(path, config_bytes_max);
  Result<NodeOptions> options = text ? from_toml(*text, path) : Result<NodeOptions>(text.error());
  if (options) return options;
  Error error = options.error();
  if (error.message.find("unknown key; valid keys") != std::string::npos) {
    error.message += "; if the file is for a newer release than " REJOIN_VERSION
                     ", upgrade first, or remove the key";
  }
  constexpr std::string_view unreadable = "cannot be read";
  if (error.message.starts_with(unreadable)) {
    error.message.replace(0, unreadable.size(), "cannot read the config file");
  }
  return error;
}

}  // namespace rejoin::node
