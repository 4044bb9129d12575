// The commands behind the console's views: see docs/reference/commands.md. Each takes what is left of the
// request's fields.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "rejoin/crdt/result.h"

namespace rejoin::node {

class JsonFields;
class Runtime;
struct AdminSession;

Result<nlohmann::json> answer_sessions(Runtime& runtime, const std::string& space,
                                       JsonFields& fields);
Result<nlohmann::json> answer_writers(Runtime& runtime, JsonFields& fields, AdminSession& session);
Result<nlohmann::json> answer_branches(Runtime& runtime, const std::string& space,
                                       JsonFields& fields);
Result<nlohmann::json> answer_preview_revert(Runtime& runtime, JsonFields& fields,
                                             AdminSession& session);

}  // namespace rejoin::node
