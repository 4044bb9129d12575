// What [metrics], [http], [wss], [redis] and [[access]] must be like.
#include <algorithm>
#include <set>

#include "config/config.h"
#include "config/spellings.h"
#include "platform/tcp_socket.h"
#include "rejoin/crdt/chain.h"
#include "rejoin/node/access_token.h"
#include "rejoin/node/config_sources.h"
#include "rejoin/node/space_names.h"

namespace rejoin::node {
namespace {

constexpr std::int64_t http_connections_max = 1'000'000;
constexpr std::size_t token_characters_min = 16;

Status wrong_option(const std::string& option, const std::string& what) {
  return make_error(ErrorCode::invalid_argument, what, option);
}

Status check_listen(const std::string& option, const std::string& listen, const std::string& port) {
  if (listen.empty() || is_address_and_port(listen)) return {};
  return wrong_option(
      option, "\"" + listen + "\" is not a valid address and port; expected one like 127.0.0.1:" +
                  port + " or [::1]:" + port);
}

// The address and TLS settings that [http] and [redis] have in common.
template <class Config>
Status check_client_listener(const std::string& table, const Config& config,
                             const std::string& port) {
  REJOIN_TRY(check_listen(table + ".listen", config.listen, port));
  const bool has_tls = !config.key_file.empty();
  if (config.certificate_file.empty() == has_tls) {
    return wrong_option(table + (has_tls ? ".key_file" : ".certificate_file"),
                        "TLS requires both certificate_file and key_file");
  }
  if (has_tls || config.plaintext || config.listen.empty() || is_loopback(config.listen)) return {};
  return wrong_option(table + ".listen",
                      "clients beyond loopback need TLS (" + config.listen + "); set " + table +
                          ".certificate_file and " + table + ".key_file, or " + table +
                          ".plaintext = true if a proxy or the network protects them");
}

Status check_http(const HttpConfig& http) {
  REJOIN_TRY(check_client_listener("http", http, "7080"));
  for (const std::string& host : http.hosts) {
    if (!host.empty() && host.find_first_of(":/* ") == std::string::npos) continue;
    return wrong_option(
        "http.hosts",
        "\"" + host +
            "\" is not a valid host name; expected one like node.example.org, without a port");
  }
  for (const std::string& origin : http.origins) {
    const std::size_t scheme = origin.find("://");
    if (scheme != std::string::npos && origin.find_first_of("/* ", scheme + 3) == std::string::npos)
      continue;
    return wrong_option(
        "http.origins",
        "\"" + origin +
            "\" is not a valid origin; expected one like https://app.example.org, without a path");
  }
  if (http.connections_max < 2 || http.connections_max > http_connections_max) {
    return wrong_option("http.connections_max",
                        "must be between 2 and " + std::to_string(http_connections_max));
  }
  if (http.client_timeout.count() < 1)
    return wrong_option("http.client_timeout_ms", "must be at least 1");
  if (http.keep_alive.count() < 1) return wrong_option("http.keep_alive_ms", "must be at least 1");
  return {};
}

Status check_wss(const NodeOptions& options) {
  const WssConfig& wss = options.wss;
  if (const Status valid = transport::check_proxy(wss.proxy); !valid) {
    return wrong_option("wss.proxy", valid.error().message);
  }
  if (wss.ping_interval.count() < 0 || wss.ping_interval > transport::ping_interval_max) {
    return wrong_option("wss.ping_interval_ms", "must be at most one hour, or 0 for the default");
  }
  if (!wss.accept) return {};
  if (options.http.listen.empty() || options.listen.empty()) {
    return wrong_option("wss.accept", "requires http.listen and listen, which may be on loopback");
  }
  if (!options.key_file.empty()) return {};
  return wrong_option("wss.accept",
                      "requires key_file, or any HTTP client could read and write all spaces");
}

Status check_redis(const NodeOptions& options) {
  const RedisConfig& redis = options.redis;
  REJOIN_TRY(check_client_listener("redis", redis, "6379"));
  if (redis.databases.empty())
    return wrong_option("redis.databases", "must list at least one space");
  std::set<std::string> names{redis.databases.front() + ".channels"};
  for (const std::string& space : redis.databases) {
    if (auto valid = validate_name("redis.databases", space); !valid) return valid;
    if (!names.insert(space).second || is_system_space(space)) {
      return wrong_option(
          "redis.databases",
          "\"" + space + "\" is already in use; each database requires its own space");
    }
  }
  if (redis.connections_max < 2) return wrong_option("redis.connections_max", "must be at least 2");
  if (redis.client_timeout.count() < 1) {
    return wrong_option("redis.client_timeout_ms", "must be at least 1");
  }
  if (redis.script_timeout.count() < 10 || redis.script_timeout > std::chrono::minutes(1)) {
    return wrong_option("redis.script_timeout_ms", "must be between 10 and 60000");
  }
  if (redis.script_memory_max < 1'000'000 || redis.script_memory_max > 1'000'000'000) {
    return wrong_option("redis.script_memory_max", "must be between 1 MB and 1 GB");
  }
  if (redis.listen.empty() || !redis.durable || !options.directory.empty()) return {};
  return wrong_option("redis.listen",
                      "without a store, a restart loses every key; set directory, or "
                      "redis.durable = false");
}

Status check_rule_path(const std::string& option, const std::string& text) {
  const auto path = Path::parse(text);
  if (text.empty()) return wrong_option(option, "a path is empty; use \"/\" for the whole space");
  if (!path) return wrong_option(option, "\"" + text + "\": " + path.error().message);
  const auto is_name = [](const Step& step) { return step.type == Type::map; };
  if (std::ranges::all_of(path->steps(), is_name) && text.find('*') == std::string::npos) return {};
  return wrong_option(option, "\"" + text +
                                  "\" must consist of complete names, such as /sessions/s1, "
                                  "without types or a *; a path covers its whole subtree");
}

Status check_rule(const std::string& key, const AccessRule& rule) {
  if (auto valid = validate_name(key + "name", rule.name); !valid) return valid;
  const std::string kind = "sha256:";
  const auto digest =
      Digest::parse(rule.token_hash.substr(std::min(kind.size(), rule.token_hash.size())));
  if (!digest || kind + digest->to_string() != rule.token_hash) {  // it may be the token: not shown
    return wrong_option(key + "token_hash",
                        "expected \"sha256:\" and 64 lower-case hexadecimal digits, as generated "
                        "by `rejoin access new`");
  }
  if (rule.spaces.empty() && rule.may != Permission::operate) {
    return wrong_option(key + "spaces", "must list at least one space; use \"*\" for all spaces");
  }
  for (const std::string& space : rule.spaces) {
    if (auto valid = validate_name(key + "spaces", space); !valid) return valid;
    if (space.find('*') < space.size() - 1) {
      return wrong_option(key + "spaces", "\"" + space + "\": a * is allowed only at the end");
    }
  }
  if (rule.paths.empty())
    return wrong_option(key + "paths",
                        "must list at least one path; use \"/\" for the whole space");
  for (const std::string& path : rule.paths) {
    if (auto valid = check_rule_path(key + "paths", path); !valid) return valid;
  }
  return {};
}

}  // namespace

Result<std::string> hash_of_token_file(const std::string& file) {
  const Result<std::string> token = read_value_file(file);
  if (!token) return make_error(token.error().code, file + ": " + token.error().message);
  if (token->size() < token_characters_min ||
      !std::ranges::all_of(*token, [](char c) { return c > ' ' && c <= '~'; })) {
    return make_error(ErrorCode::malformed,
                      file + " must contain one token of at least " +
                          std::to_string(token_characters_min) +
                          " ASCII characters without spaces; `rejoin access new` creates one");
  }
  return hash_of_access_token(*token);
}

Status validate_servers(const NodeOptions& options) {
  if (auto valid = check_listen("metrics.listen", options.metrics_listen, "9464"); !valid)
    return valid;
  std::set<std::string_view> hashes;
  for (const AccessRule& rule : options.access) {
    const std::string key = access_key(hashes.size());
    if (auto valid = check_rule(key, rule); !valid) return valid;
    if (!hashes.insert(rule.token_hash).second) {
      return wrong_option(key + "token_hash",
                          "is already used by another rule; each rule requires its own token");
    }
  }
  if (auto valid = check_redis(options); !valid) return valid;
  if (auto valid = check_wss(options); !valid) return valid;
  return check_http(options.http);
}

}  // namespace rejoin::node
