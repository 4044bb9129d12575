// The syntax of the options in [backup].
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/api/options.h"

namespace rejoin::node {

inline constexpr std::int64_t backup_increments_max = 200;

struct S3Url {
  std::string bucket;
  std::string prefix;  // empty, or ends with a slash

  static Result<S3Url> parse(std::string_view text);
};

struct WebIdentity {
  std::string role_arn;
  std::string token_file;
  std::string sts_endpoint;

  // Applies the defaults. Returns nothing if the config does not ask for a web identity.
  static std::optional<WebIdentity> of(const BackupConfig& config);
};

struct ProxyUrl {
  std::string origin;  // safe to print
  std::string login;   // USER:PASSWORD, percent-encoded; may be empty

  static ProxyUrl split(std::string_view text);
};

// The value of BackupConfig::encryption_secret.
struct BackupSecrets {
  std::vector<std::string> secrets;  // the first one encrypts; empty: no encryption
  bool reads_plaintext = true;

  static Result<BackupSecrets> parse(std::string_view text);
};

// Whether the text can be part of a credential, which is sent in a header.
bool is_visible_ascii(std::string_view text);

// Checks the options that every request needs. `invalid_argument` names the option, and never
// contains a secret.
Status validate_s3_access(const BackupConfig& config);
Status validate_backup(const NodeOptions& options);

}  // namespace rejoin::node
