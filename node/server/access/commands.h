// The commands about access: see docs/reference/commands.md.
#pragma once

#include "doors/commands/table.h"

namespace rejoin::node {

Result<nlohmann::json> answer_whoami(Runtime& runtime, JsonFields& fields, AdminSession& session);
Result<nlohmann::json> answer_ticket(Runtime& runtime, JsonFields& fields);
Result<nlohmann::json> answer_load_access(Runtime& runtime, JsonFields& fields);

}  // namespace rejoin::node
