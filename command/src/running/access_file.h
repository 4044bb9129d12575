// The access rules in a config file, changed so that all else in it stays as it was written.
#pragma once

#include <string>

#include "rejoin/node/node.h"

namespace rejoin::command {

// An [[access]] table.
std::string toml_of(const node::AccessRule& rule);
std::string expiry_text(const node::AccessRule& rule);

// Both change the file, and then the rules of its node where that runs: true if it does.
Result<bool> add_access_rule(const std::string& config, const node::AccessRule& rule);
Result<bool> remove_access_rules(const std::string& config, const std::string& name);

}  // namespace rejoin::command
