// The commands that read, write and wait in a space.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "doors/requests/json_fields.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node {

class Runtime;
struct AdminSession;

Result<nlohmann::json> answer_open(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_spaces(Runtime& runtime, JsonFields& fields, AdminSession& session);
Result<nlohmann::json> answer_children(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_export(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_read(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_token(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_wait_token(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_wait_receipt(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_apply(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_revert(Runtime& runtime, JsonFields& fields, AdminSession& session);
Result<nlohmann::json> answer_undo(Runtime& runtime, JsonFields& fields, AdminSession& session);
Result<nlohmann::json> answer_redo(Runtime& runtime, JsonFields& fields, AdminSession& session);
Result<nlohmann::json> answer_erase(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_erasures(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_watch(Runtime& runtime, JsonFields& fields, AdminSession& session);

}  // namespace rejoin::node
