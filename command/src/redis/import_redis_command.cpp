// `rejoin import-redis`: copies a database of a running Redis to a node's Redis listener.
#include <CLI/CLI.hpp>
#include <csignal>
#include <iostream>
#include <sstream>

#include "command.h"
#include "progress_line.h"
#include "redis/key_copier.h"
#include "rejoin/node/config_sources.h"
#include "rejoin/node/plain_text.h"
#include "text/units.h"

namespace rejoin::command {
namespace {

constexpr std::size_t shown_key_bytes_max = 100;

struct RedisImportOptions {
  std::string source;
  std::string target;
  std::string match = "*";
  std::string password_file;
  std::string token_file;
  std::string ca_file;
};

RedisUrl url_option(const char* name, const std::string& text, const std::string& password_file) {
  RedisUrl url;
  try {
    url = RedisUrl::parse(text);
  } catch (const std::invalid_argument& wrong) {  // the text may contain a password
    throw CLI::ValidationError(name, wrong.what());
  }
  if (password_file.empty()) return url;
  const auto password = node::read_value_file(password_file);
  if (!password) throw std::runtime_error(password.error().to_string());
  url.password = *password;
  return url;
}

// The fields of INFO. It has none if the service has disabled the command.
std::map<std::string, std::string> info_of(RespClient& server) {
  server.send({"INFO"});
  std::istringstream lines(server.receive().text);
  std::map<std::string, std::string> fields;
  for (std::string line; std::getline(lines, line, '\r'); lines.ignore()) {
    const std::size_t colon = line.find(':');
    if (colon != std::string::npos) fields[line.substr(0, colon)] = line.substr(colon + 1);
  }
  return fields;
}

void check_servers(RespClient& source, RespClient& target, const std::string& database) {
  source.call({"PING"});
  target.call({"PING"});
  auto from = info_of(source);
  auto to = info_of(target);
  if (!to.contains("rejoin_version")) {
    throw std::runtime_error(
        "the target is not a Rejoin node; give the source first, then the target");
  }
  if (from["rejoin_node"] == to["rejoin_node"]) {
    throw std::runtime_error("the source and the target are the same node");
  }
  if (from["cluster_enabled"] == "1") {
    std::cerr << "rejoin: the source is one shard of a cluster; import each primary in turn\n";
  }
  for (const auto& [name, value] : from) {
    if (!name.starts_with("db") || !value.starts_with("keys=") || name == "db" + database) continue;
    std::cerr << "rejoin: the source also has keys in " << node::plain_text(name)
              << "; to import them, add its number to the URLs\n";
  }
}

int import_redis(const RedisImportOptions& options) {
  const RedisUrl source_url = url_option("SOURCE", options.source, options.password_file);
  const RedisUrl target_url = url_option("TARGET", options.target, options.token_file);
  std::signal(SIGPIPE, SIG_IGN);
  RespClient source(source_url, options.ca_file);
  RespClient target(target_url, options.ca_file);
  check_servers(source, target, source_url.database);

  const std::int64_t total = source.call({"DBSIZE"}).integer();
  ProgressLine progress("copying", true);
  std::uint64_t failures = 0;
  KeyCopier copier(source, target, [&](const std::string& key, const std::string& why) {
    progress.clear();
    fail("cannot copy \"" + key.substr(0, shown_key_bytes_max) + "\": " + why);
    ++failures;
  });
  std::string cursor = "0";
  do {
    const RespReply page = source.call({"SCAN", cursor, "MATCH", options.match, "COUNT", "500"});
    copier.copy(page.elements.at(1).elements);
    cursor = page.elements[0].text;
    progress.show(std::to_string(copier.copied_keys()) + " of " + std::to_string(total) +
                  " keys (" + size_text(copier.copied_bytes()) + ')');
  } while (cursor != "0");
  progress.clear();
  std::cout << "copied " << copier.copied_keys() << " keys (" << size_text(copier.copied_bytes())
            << ")" << (failures > 0 ? "; " + std::to_string(failures) + " failed" : "") << '\n';
  return failures > 0 ? exit_failed : exit_done;
}

}  // namespace

void add_import_redis_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("import-redis", "Copy a running Redis database, with its TTLs");
  auto options = std::make_shared<RedisImportOptions>();
  command->add_option("SOURCE", options->source, "URL of the Redis server")->required();
  command->add_option("TARGET", options->target, "URL of a node's Redis listener")->required();
  command->add_option("--match", options->match, "Copy only the keys that match")
      ->type_name("PATTERN");
  command->add_option("--password-file", options->password_file, "Read the source's password")
      ->type_name("FILE");
  command->add_option("--token-file", options->token_file, "Read the target's token")
      ->type_name("FILE");
  command->add_option("--ca-file", options->ca_file, "Trust these CA certificates for TLS")
      ->type_name("FILE");
  command->footer(
      "A URL is redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE], or rediss:// for TLS. Each key\n"
      "replaces the key of the same name in the target, so an import can be repeated. Changes to\n"
      "the source during the import may be missed: stop its writers for the last run.\n\n"
      "Examples:\n"
      "  rejoin import-redis redis://old.example.org redis://localhost --token-file app.token\n"
      "  rejoin import-redis rediss://:PASSWORD@old.example.org/1 redis://:TOKEN@localhost/1\n\n"
      "Exit codes: 0 all keys were copied, 1 some were not, 2 usage error.");
  command->callback([options, &exit_code] {
    try {
      exit_code = import_redis(*options);
    } catch (const CLI::ValidationError&) {
      throw;
    } catch (const std::runtime_error& failure) {
      exit_code = fail(failure.what());
    }
  });
}

}  // namespace rejoin::command
