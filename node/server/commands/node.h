// Commands of the admin socket that are about the node, not about what is in its spaces.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "doors/admin_commands.h"
#include "doors/requests/json_fields.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node {

Result<nlohmann::json> answer_hello(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_status(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_traffic(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_metrics(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_health(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_stop(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_link(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_connect(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_members(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_best_node(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_remove_member(Runtime& runtime, JsonFields& fields);
// Keeps the store's files as they are until the connection ends, so that they can be copied.
Result<nlohmann::json> answer_hold_files(Runtime& runtime, JsonFields& fields,
                                         AdminSession& session);

}  // namespace rejoin::node
