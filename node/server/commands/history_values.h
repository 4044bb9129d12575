// What several commands that look back say and ask, as JSON.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "doors/requests/json_fields.h"
#include "rejoin/crdt/history.h"

namespace rejoin::node {

class Runtime;

// The field "path", or the root. Without a type in its last step: what is there now, or a map.
Path place_of(Runtime& runtime, const std::string& space, JsonFields& fields);
std::int64_t limit_of(JsonFields& fields);

nlohmann::json event_json(const EventPtr& event);
nlohmann::json write_json(const Written& write);

}  // namespace rejoin::node
