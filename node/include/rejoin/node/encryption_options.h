// The [encryption] table of a node's configuration.
#pragma once

#include <string>

namespace rejoin::node {

// The source of the key for encryption at rest (docs/how-to/encryption.md). A key is 64 hexadecimal
// digits. At most one field may be set; with neither, nothing is encrypted.
struct EncryptionConfig {
  std::string key_file = {};
  std::string key_command = {};  // run by /bin/sh; it prints the key

  bool has_key() const { return !key_file.empty() || !key_command.empty(); }

  friend bool operator==(const EncryptionConfig&, const EncryptionConfig&) = default;
};

}  // namespace rejoin::node
