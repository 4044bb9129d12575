// Detects shell syntax that an env file has left in a variable. Docker's --env-file and systemd's
// EnvironmentFile do not remove a comment that follows a value, and Docker also keeps quotes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "config/config_table.h"

namespace rejoin::node {

// A warning about the comment, quotes or white space that bare_value() leaves in `value`. It does
// not contain the value, which may be a secret.
std::optional<std::string> stray_text_warning(const std::string& variable, std::string_view value,
                                              ConfigKey::Kind kind);

}  // namespace rejoin::node
