// A node's configuration from a file, environment variables and flags
// (docs/reference/configuration.md).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "rejoin/api/options.h"

namespace rejoin::node {

// Each overrides those before it.
struct ConfigSources {
  struct Setting {
    std::string key;     // such as "http.listen" or "spaces.0.name"
    std::string value;   // as in a variable
    std::string origin;  // for messages, such as "--http-listen"
  };
  // Empty: REJOIN_CONFIG. Without either, the defaults of a local node apply.
  std::string file = {};
  std::map<std::string, std::string> environment = {};
  std::vector<Setting> settings = {};

  // With the environment of this process.
  static ConfigSources of_process(std::string file = "");
};

struct EffectiveConfig {
  NodeOptions options;
  std::string file;  // empty if none was read
  std::string text;  // TOML with the origin of each value, and without secrets
};

// `malformed` names the key, and the file and line, variable or flag that set it.
Result<EffectiveConfig> load_config(const ConfigSources& sources);

// Also fails if a node that started on this machine would reject one of the endpoints. It contacts
// no peer, and ignores whether another process is using a port or the admin socket.
Result<EffectiveConfig> load_and_check_config(const ConfigSources& sources);

// Reads a file that holds one value, such as a secret, without a byte order mark, surrounding white
// space and one pair of quotes. An empty value is `malformed`.
Result<std::string> read_value_file(const std::string& path);

// The keys that a Setting can name without an index, such as "name", "http.listen" and "spaces".
std::vector<std::string> config_keys();

}  // namespace rejoin::node
