// The commands of the admin socket that look back: see docs/reference/commands.md.
#pragma once

#include <chrono>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "rejoin/crdt/result.h"

namespace rejoin::node {

class JsonFields;
class Runtime;

// Until what a version names (see docs/reference/commands.md) has come here, where it may be on its way.
void wait_for_version(Runtime& runtime, const std::string& space, const std::string& version,
                      std::chrono::milliseconds timeout);

// Each takes what is left of the request's fields.
Result<nlohmann::json> answer_history(Runtime& runtime, const std::string& space,
                                      JsonFields& fields);
Result<nlohmann::json> answer_why(Runtime& runtime, const std::string& space, JsonFields& fields);
Result<nlohmann::json> answer_at(Runtime& runtime, const std::string& space, JsonFields& fields);
Result<nlohmann::json> answer_feed(Runtime& runtime, const std::string& space, JsonFields& fields);
Result<nlohmann::json> answer_diff(Runtime& runtime, const std::string& space, JsonFields& fields);

}  // namespace rejoin::node
