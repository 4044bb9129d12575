#include "config/config.h"

#include <toml++/toml.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "config/history_bounds.h"
#include "config/spellings.h"
#include "rejoin/node/access_token.h"
#include "rejoin/node/quantities.h"
#include "rejoin/node/text_file.h"
#include "text/toml_reader.h"

namespace rejoin::node {
namespace {

constexpr std::size_t config_bytes_max = 16u << 20;
constexpr std::int64_t interval_ms_max = 2'147'483'647;  // 24 days
constexpr std::int64_t absence_ms_max = std::int64_t{3650} * 24 * 3600 * 1000;

// Of a string such as "1h30m", rounded up.
std::optional<std::int64_t> millis_of(const toml::node& node) {
  const auto time = parse_duration(node.value_or(std::string_view()));
  if (!time) return std::nullopt;
  return std::chrono::ceil<std::chrono::milliseconds>(*time).count();
}

// A table of a config, with the kinds of value that only configs have.
class ConfigTable : public TomlReader {
 public:
  using TomlReader::TomlReader;

  // Calls `each` with the table under this key, if there is one, and then reports unknown keys.
  template <class Each>
  void with_table(const std::string& key, const Each& each) {
    if (const toml::table* found = table(key)) read_table(*found, full(key), each);
  }

  // The same for every table of a list, [[key]], which has one table for each `item`.
  template <class Each>
  void with_tables(const std::string& key, const std::string& header, const std::string& item,
                   const Each& each) {
    std::size_t index = 0;
    const std::string expected = "one [[" + header + "]] table for each " + item;
    for (const toml::table* found : tables(key, expected)) {
      read_table(*found, full(key) + '[' + std::to_string(index++) + ']', each);
    }
  }

  // Or folder.
  void file(const std::string& key, std::string& into) {
    read(key, into);
    into = with_home(into);
  }

  void milliseconds(const std::string& key, std::chrono::milliseconds& into,
                    std::int64_t most = interval_ms_max) {
    std::int64_t millis = 0;
    const std::string expected = "an integer number of milliseconds, at ";
    read(key, millis, expected + "least 1, or " + duration_hint, [](const toml::node& found) {
      const auto count = found.is_integer() ? found.value<std::int64_t>() : millis_of(found);
      return count >= 1 ? count : std::nullopt;
    });
    if (millis > most) return fail(key, "expected " + expected + "most " + std::to_string(most));
    if (millis > 0) into = std::chrono::milliseconds(millis);
  }

  void bytes(const std::string& key, std::uint64_t& into,
             BytesForm form = {parse_size, size_hint}) {
    read(key, into, form.hint, form);
  }

  // A whole number that is at least `least`.
  void integer(const std::string& key, std::int64_t least, std::int64_t& into) {
    read(key, into, "an integer, at least " + std::to_string(least), [&](const toml::node& found) {
      const auto number = found.value_exact<std::int64_t>();
      return number >= least ? number : std::nullopt;
    });
  }

  // In UTC where it names no zone; a day means its beginning.
  void moment(const std::string& key, std::optional<std::chrono::sys_seconds>& into) {
    using namespace std::chrono;
    const toml::node* found = node(key);
    if (found == nullptr) return;
    std::optional<toml::date_time> said = found->value<toml::date_time>();
    if (const auto date = found->value<toml::date>()) said.emplace(*date);
    if (!said)
      return wrong_type(key, *found, "an unquoted date and time, such as 2027-01-31T18:00:00Z");
    into = sys_days(year(said->date.year) / said->date.month / said->date.day) +
           hours(said->time.hour) + minutes(said->time.minute) +
           std::chrono::seconds(said->time.second) -
           minutes(said->offset ? said->offset->minutes : 0);
  }

  void path(const std::string& key, Type last, Path& into) {
    const toml::node* found = node(key);
    if (found == nullptr) return;
    if (!found->is_string())
      return wrong_type(key, *found, "a path, such as " + key + " = \"/a/b\"");
    Result<Path> path = Path::parse(found->as_string()->get(), last);
    if (!path) return fail(key, path.error().message);
    into = *std::move(path);
  }

 private:
  template <class Each>
  void read_table(const toml::table& found, std::string name, const Each& each) {
    ConfigTable inner(found, std::move(name), problems());
    each(inner);
    inner.finish();
  }
};

// A table of name = "endpoint".
void read_peers(ConfigTable& top, TomlProblems& problems, NodeOptions& options) {
  const toml::table* names = top.table("peers", "a table of name = \"endpoint\", such as [peers]");
  if (names == nullptr) return;
  ConfigTable reader(*names, "peers", problems);
  for (const auto& [key, value] : *names) {
    const std::string name(key.str());
    const toml::table* said = value.as_table();
    // A name with dots and without quotes makes a table, too.
    if (said == nullptr || !(said->contains("endpoint") || said->contains("metered"))) {
      reader.read(name, options.peers[name]);
      continue;
    }
    reader.with_table(name, [&](ConfigTable& link) {
      bool metered = false;
      link.read("endpoint", options.peers[name]);
      link.read("metered", metered);
      if (metered) options.metered_peers.push_back(name);
    });
  }
}

// A table of name = "public key", or a list of them while one is changed.
void read_keys(ConfigTable& top, TomlProblems& problems, NodeOptions& options) {
  const toml::table* names = top.table("keys", "a table of name = \"public key\", such as [keys]");
  if (names == nullptr) return;
  ConfigTable reader(*names, "keys", problems);
  for (const auto& [key, value] : *names) {
    const std::string name(key.str());
    if (!value.is_array()) {
      reader.read(name, options.keys[name]);
      continue;
    }
    std::vector<std::string> keys;
    reader.read(name, keys);
    if (keys.empty()) return reader.fail(name, "the list must contain at least one public key");
    options.keys[name] = keys.front();
    if (keys.size() > 1) options.further_keys[name].assign(keys.begin() + 1, keys.end());
  }
}

void read_overlay(ConfigTable& reader, OverlayConfig& into) {
  reader.read("advertise", into.advertise);
  reader.read("region", into.region);
  reader.read("leaf", into.leaf);
  reader.integer("neighbours", 1, into.neighbours);
  reader.integer("leaves_max", 0, into.leaves_max);
  reader.milliseconds("remove_dead_after_ms", into.remove_dead_after, absence_ms_max);
}

void read_http(ConfigTable& reader, HttpConfig& into) {
  reader.read("listen", into.listen);
  reader.read("hosts", into.hosts);
  reader.read("origins", into.origins);
  reader.file("certificate_file", into.certificate_file);
  reader.file("key_file", into.key_file);
  reader.integer("connections_max", 0, into.connections_max);
  reader.milliseconds("client_timeout_ms", into.client_timeout);
}

void read_access(ConfigTable& reader, AccessRule& rule) {
  std::string may = "read";
  reader.read("name", rule.name);
  reader.read("token_hash", rule.token_hash);
  reader.read("spaces", rule.spaces);
  reader.read("paths", rule.paths);
  reader.read("may", may);
  reader.moment("expires", rule.expires);
  const auto* known = std::ranges::find(permission_names, lower_case(may));
  if (known == permission_names.end()) {
    return reader.fail("may", "expected \"read\", \"write\" or \"operate\"");
  }
  rule.may = static_cast<Permission>(known - permission_names.begin());
}

void read_answer(ConfigTable& reader, AnswerRule& rule) {
  reader.path("counter", Type::bounded_counter, rule.counter);
  reader.integer("keep", 0, rule.keep);
  reader.finish();  // a misspelt key is the better error
  if (!reader.has("counter"))
    reader.fail("counter", "is missing; every [[spaces.answers]] requires a counter");
}

// Leaves it as it is where nothing is said.
void read_history(ConfigTable& reader, std::optional<HistoryPolicy>& history) {
  std::string policy;
  std::int64_t days = 0;
  std::uint64_t bytes = 0;
  reader.read("history", policy);
  policy = lower_case(policy);
  reader.integer("history_days", 1, days);
  reader.bytes("history_bytes", bytes);
  if (reader.has("history_bytes") && std::cmp_less(bytes, history_bytes_min)) {
    reader.fail("history_bytes",
                "must be at least " + std::to_string(history_bytes_min) + " bytes");
  }
  for (const char* bound : {"history_days", "history_bytes"}) {
    if (policy != "window" && reader.has(bound))
      reader.fail(bound, "applies only to history = \"window\"");
  }
  if (!reader.has("history")) return;
  if (policy == "none" || policy == "full") {
    history = policy == "full";
  } else if (policy != "window") {
    reader.fail(
        "history",
        "\"" + policy + "\" is not a history policy; expected \"none\", \"window\" or \"full\"");
  } else if (days == 0 && bytes == 0) {
    reader.fail("history", "a window requires history_days, history_bytes, or both");
  } else if (days > history_days_max) {
    reader.fail("history_days", "must be at most " + std::to_string(history_days_max));
  } else {
    history = HistoryPolicy::window(std::chrono::hours(24 * days), bytes);
  }
}

void read_space(ConfigTable& reader, SpaceConfig& space) {
  reader.read("name", space.name);
  reader.read("durable", space.durable);
  read_history(reader, space.history);
  reader.with_tables("answers", "spaces.answers", "bounded counter", [&](ConfigTable& answer) {
    read_answer(answer, space.answers.emplace_back());
  });
  reader.finish();
  if (!reader.has("name")) reader.fail("name", "is missing; every [[spaces]] requires a name");
}

void read_carried(ConfigTable& reader, SpacePattern& carried) {
  reader.read("spaces", carried.pattern);
  reader.read("durable", carried.durable);
  std::optional<HistoryPolicy> history;
  read_history(reader, history);
  carried.history = history.value_or(false);
}

void read_device_rule(ConfigTable& reader, DeviceRule& rule) {
  reader.read("names", rule.names);
  reader.read("read", rule.read);
  reader.read("write", rule.write);
  reader.bytes("space_bytes_max", rule.space_bytes_max);
}

void read_attachment_rule(ConfigTable& reader, AttachmentRule& rule) {
  std::string fetch = "all";
  reader.read("spaces", rule.spaces);
  reader.read("fetch", fetch);
  reader.bytes("cache_bytes", rule.cache_bytes);
  fetch = lower_case(fetch);
  rule.on_demand = fetch == "on_demand";
  if (!rule.on_demand && fetch != "all") reader.fail("fetch", R"(must be "all" or "on_demand")");
  if (!rule.on_demand && reader.has("cache_bytes")) {
    reader.fail("cache_bytes", R"(applies only with fetch = "on_demand")");
  }
}

void read_device_bounds(ConfigTable& top, NodeOptions& options) {
  top.bytes("memory_max", options.memory_max);
  top.milliseconds("sync_every_ms", options.sync_every, sync_every_max.count());
  std::int64_t millis = options.sync_every.count();
  top.read("sync_every", millis, duration_hint, millis_of);
  if (top.has("sync_every") && options.sync_every.count() > 0) {
    top.fail("sync_every", "conflicts with sync_every_ms; set only one of them");
  }
  options.sync_every = std::chrono::milliseconds(millis);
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
  TomlProblems problems{.source = source, .code = ErrorCode::malformed};
  ConfigTable top(table, "", problems);
  top.read("name", options.name);
  top.read("cluster", options.cluster);
  top.read("listen", options.listen);
  top.file("directory", options.directory);
  top.read("set_aside_damaged_store", options.set_aside_damaged_store);
  top.file("admin_socket", options.admin_socket);
  top.read("members", options.members);
  top.milliseconds("exchange_interval_ms", options.exchange_interval);
  top.milliseconds("peer_timeout_ms", options.peer_timeout);
  fit_timeout_to_exchanges(table, options);
  top.milliseconds("idle_interval_ms", options.idle_interval);
  top.read("metered", options.metered);
  top.milliseconds("member_away_after_ms", options.member_away_after, absence_ms_max);
  top.milliseconds("forget_after_ms", options.forget_after, absence_ms_max);
  top.milliseconds("clock_ahead_max_ms", options.clock_ahead_max);
  top.milliseconds("acknowledge_within_ms", options.acknowledge_within);
  top.bytes("link_bytes_per_second", options.link_bytes_per_second,
            {parse_bandwidth, bandwidth_hint});
  read_device_bounds(top, options);
  top.read("log_level", options.log_level);
  top.read("log_format", options.log_format);
  top.file("key_file", options.key_file);
  read_peers(top, problems, options);
  read_keys(top, problems, options);
  top.with_table("overlay", [&](auto& inner) { read_overlay(inner, options.overlay.emplace()); });
  top.with_table("metrics", [&](auto& inner) { inner.read("listen", options.metrics_listen); });
  top.with_table("http", [&](auto& inner) { read_http(inner, options.http); });
  top.with_tables("access", "access", "token",
                  [&](auto& inner) { read_access(inner, options.access.emplace_back()); });
  top.with_tables("spaces", "spaces", "space",
                  [&](auto& inner) { read_space(inner, options.spaces.emplace_back()); });
  top.with_tables("carry", "carry", "pattern",
                  [&](auto& inner) { read_carried(inner, options.carried.emplace_back()); });
  top.with_tables("devices", "devices", "rule",
                  [&](auto& inner) { read_device_rule(inner, options.devices.emplace_back()); });
  top.with_tables("attachments", "attachments", "rule", [&](auto& inner) {
    read_attachment_rule(inner, options.attachments.emplace_back());
  });
  top.finish();
  if (problems.first) return *problems.first;

  canonicalize(options);
  if (const auto valid = validate(options); !valid) {
    const Error& flaw = valid.error();
    const auto line = problems.lines.find(flaw.where);
    return make_error(
        ErrorCode::malformed, flaw.where + ": " + flaw.message,
        line == problems.lines.end() ? source : source + ":" + std::to_string(line->second));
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
