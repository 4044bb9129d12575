#include "config/config.h"

#include <toml++/toml.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "config/config_table.h"
#include "config/history_bounds.h"
#include "config/spellings.h"
#include "rejoin/node/access_token.h"
#include "rejoin/node/config_sources.h"
#include "rejoin/node/quantities.h"
#include "rejoin/node/text_file.h"

namespace rejoin::node {
namespace {

constexpr std::int64_t absence_ms_max = std::int64_t{3650} * 24 * 3600 * 1000;

// A table of name = "endpoint".
void read_peers(ConfigTable& top, ConfigReading& problems, NodeOptions& options) {
  const toml::table* names = top.names("peers", "a table of name = \"endpoint\", such as [peers]");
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
void read_keys(ConfigTable& top, ConfigReading& problems, NodeOptions& options) {
  const toml::table* names = top.names("keys", "a table of name = \"public key\", such as [keys]");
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
  reader.read("discover", into.discover);
  reader.milliseconds("discover_interval_ms", into.discover_interval);
  reader.milliseconds("leave_after_ms", into.leave_after, absence_ms_max);
}

void read_http(ConfigTable& reader, HttpConfig& into) {
  reader.read("listen", into.listen);
  reader.read("hosts", into.hosts);
  reader.read("origins", into.origins);
  reader.file("certificate_file", into.certificate_file);
  reader.file("key_file", into.key_file);
  reader.read("plaintext", into.plaintext);
  reader.integer("connections_max", 0, into.connections_max);
  reader.milliseconds("client_timeout_ms", into.client_timeout);
  reader.milliseconds("keep_alive_ms", into.keep_alive);
}

void read_wss(ConfigTable& reader, WssConfig& into) {
  reader.read("accept", into.accept);
  reader.read("proxy", into.proxy);
  reader.file("ca_file", into.ca_file);
  reader.milliseconds("ping_interval_ms", into.ping_interval);
}

void read_token_file(ConfigTable& reader, AccessRule& rule) {
  std::string file;
  reader.file("token_file", file);
  if (!reader.has("token_file")) return;
  if (reader.has("token_hash")) {
    return reader.fail("token_file", "conflicts with token_hash; set only one of them");
  }
  const Result<std::string> hash = hash_of_token_file(file);
  if (!hash) return reader.fail("token_file", hash.error().message);
  rule.token_hash = *hash;
  // A pipe can be read only once.
  if (std::error_code code; std::filesystem::is_regular_file(file, code)) rule.token_file = file;
}

void read_redis(ConfigTable& reader, RedisConfig& into) {
  reader.read("listen", into.listen);
  reader.read("databases", into.databases);
  reader.read("durable", into.durable);
  reader.read("require_token", into.require_token);
  reader.file("certificate_file", into.certificate_file);
  reader.file("key_file", into.key_file);
  reader.read("plaintext", into.plaintext);
  reader.integer("connections_max", 2, into.connections_max);
  reader.milliseconds("client_timeout_ms", into.client_timeout);
  reader.milliseconds("script_timeout_ms", into.script_timeout);
  reader.bytes("script_memory_max", into.script_memory_max);
}

void read_backup(ConfigTable& reader, BackupConfig& into) {
  reader.read("url", into.url);
  reader.read("endpoint", into.endpoint);
  reader.read("region", into.region);
  reader.read("virtual_hosted", into.virtual_hosted);
  reader.file("ca_file", into.ca_file);
  reader.read("access_key_id", into.access_key_id);
  reader.read("secret_access_key", into.secret_access_key);
  reader.read("session_token", into.session_token);
  reader.read("encryption_secret", into.encryption_secret);
  reader.read("scheduled", into.scheduled);
  reader.milliseconds("every_ms", into.every, absence_ms_max);
  reader.milliseconds("keep_ms", into.keep, absence_ms_max);
  reader.integer("increments_max", 0, into.increments_max);
  reader.milliseconds("retry_for_ms", into.retry_for);
  reader.read("seed_url", into.seed_url);
  reader.read("web_identity", into.web_identity);
  reader.read("role_arn", into.role_arn);
  reader.file("web_identity_token_file", into.web_identity_token_file);
  reader.read("sts_endpoint", into.sts_endpoint);
  reader.read("proxy", into.proxy);
}

void read_access(ConfigTable& reader, AccessRule& rule) {
  std::string may = "read";
  reader.read("name", rule.name);
  reader.read("token_hash", rule.token_hash);
  read_token_file(reader, rule);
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

void read_answer(ConfigTable& reader, const std::string& table, AnswerRule& rule) {
  reader.path("counter", Type::bounded_counter, rule.counter);
  reader.integer("keep", 0, rule.keep);
  reader.finish();  // a misspelt key is the better error
  if (!reader.has("counter"))
    reader.fail("counter", "is missing; every [[" + table + "]] requires a counter");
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
    read_answer(answer, "spaces.answers", space.answers.emplace_back());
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
  reader.with_tables("answers", "carry.answers", "bounded counter", [&](ConfigTable& answer) {
    read_answer(answer, "carry.answers", carried.answers.emplace_back());
  });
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
  top.bytes("cache_bytes", options.cache_bytes);
  top.milliseconds_or_zero("dormant_after_ms", options.dormant_after);
  top.integer("awake_spaces_max", 1, options.awake_spaces_max);
  top.milliseconds("sync_every_ms", options.sync_every, sync_every_max.count());
  std::int64_t millis = options.sync_every.count();
  top.read("sync_every", millis, duration_hint, millis_of);
  if (top.has("sync_every") && options.sync_every.count() > 0) {
    top.fail("sync_every", "conflicts with sync_every_ms; set only one of them");
  }
  options.sync_every = std::chrono::milliseconds(millis);
  top.integer("server_threads", 0, options.server_threads);
  top.read("replicate_before_sync", options.replicate_before_sync);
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

Result<NodeOptions> read_options(const toml::table& table, ConfigReading& problems) {
  NodeOptions options;
  const std::string& source = problems.source;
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
  top.adjusted("exchange_interval_ms", options.exchange_interval.count());
  top.adjusted("peer_timeout_ms", options.peer_timeout.count());
  top.milliseconds("idle_interval_ms", options.idle_interval);
  top.read("metered", options.metered);
  top.milliseconds("member_away_after_ms", options.member_away_after, absence_ms_max);
  top.milliseconds("forget_after_ms", options.forget_after, absence_ms_max);
  top.integer("compact_after_removals", 0, options.compact_after_removals);
  top.milliseconds("clock_ahead_max_ms", options.clock_ahead_max);
  top.milliseconds("clock_doubt_ms", options.clock_doubt, absence_ms_max);
  top.milliseconds("acknowledge_within_ms", options.acknowledge_within);
  top.bytes("link_bytes_per_second", options.link_bytes_per_second,
            {parse_bandwidth, bandwidth_hint});
  read_device_bounds(top, options);
  top.milliseconds_or_zero("shutdown_delay_ms", options.shutdown_delay);
  top.milliseconds_or_zero("shutdown_timeout_ms", options.shutdown_timeout);
  top.read("log_level", options.log_level);
  top.read("log_format", options.log_format);
  top.file("key_file", options.key_file);
  top.read("plaintext_links", options.plaintext_links);
  read_peers(top, problems, options);
  read_keys(top, problems, options);
  top.with_table("overlay", [&](auto& inner) { read_overlay(inner, options.overlay.emplace()); });
  top.with_table("metrics", [&](auto& inner) { inner.read("listen", options.metrics_listen); });
  top.with_table("http", [&](auto& inner) { read_http(inner, options.http); });
  top.with_table("wss", [&](auto& inner) { read_wss(inner, options.wss); });
  top.with_table("redis", [&](auto& inner) { read_redis(inner, options.redis); });
  top.with_table("exclusive", [&](auto& inner) {
    inner.milliseconds("wait_ms", options.exclusive.wait);
    inner.read("required", options.exclusive.required);
    inner.read("local", options.exclusive.local);
    inner.read("spread_rights", options.exclusive.spread_rights);
  });
  top.with_table("backup", [&](auto& inner) { read_backup(inner, options.backup); });
  top.with_table("encryption", [&](auto& inner) {
    inner.file("key_file", options.encryption.key_file);
    inner.read("key_command", options.encryption.key_command);
  });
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

Result<NodeOptions> NodeOptions::from_toml(std::string_view text, const std::string& source) {
  const Result<toml::table> table = parse_config(text, source);
  if (!table) return table.error();
  ConfigReading reading(source);
  return read_options(*table, reading);
}

Result<NodeOptions> NodeOptions::from_toml_file(const std::string& path) {
  const Result<toml::table> table = parse_config_file(path);
  if (!table) return table.error();
  ConfigReading reading(path);
  Result<NodeOptions> options = read_options(*table, reading);
  return options ? options : with_upgrade_hint(options.error());
}

}  // namespace rejoin::node
