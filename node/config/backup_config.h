// The syntax of the options in [backup].
#pragma once

#include <string>
#include <string_view>

#include "rejoin/node/options.h"

namespace rejoin::node {

inline constexpr std::int64_t backup_increments_max = 200;

struct S3Url {
  std::string bucket;
  std::string prefix;  // empty, or ends with a slash

  static Result<S3Url> parse(std::string_view text);
};

// Checks the options that every request needs. `invalid_argument` names the option, and never
// contains a secret.
Status validate_s3_access(const BackupConfig& config);
Status validate_backup(const NodeOptions& options);

}  // namespace rejoin::node
