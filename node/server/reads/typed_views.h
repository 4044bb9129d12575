// What the library's views know and an export does not show, as JSON.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "rejoin/crdt/types/map.h"
#include "server/reads/query.h"

namespace rejoin::node {

nlohmann::json spans_json(const TextView& text);
nlohmann::json rights_json(const BoundedCounterView& counter);
// Of a session or a budget; null where the query asks for no such view.
nlohmann::json agent_view_json(const MapView& map, const Query& query);

}  // namespace rejoin::node
