// Checks a request against its caller's access rule, by the declaration of its command.
#pragma once

#include "server/access/caller.h"
#include "server/commands/command.h"

namespace rejoin::node {

// A part of the request that cannot be parsed counts as an access to the whole space.
Objection objection_to(const Caller& caller, const Command& command, const nlohmann::json& request);
// Makes the caller the author, and keeps its idempotency keys apart from those of other callers.
void sign(const Caller& caller, const Command& command, nlohmann::json& request);

}  // namespace rejoin::node
