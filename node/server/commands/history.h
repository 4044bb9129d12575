// What the commands that query the history have in common.
#pragma once

#include <functional>

#include "rejoin/node/space_history.h"
#include "server/state/request.h"

namespace rejoin::node {

// Waits until the history has all that the space shows, because it receives events when they are
// durable. If that takes too long, the history is used as it is.
Task<> wait_for_history(Request& request);
// Waits for the writes that a version names, if they may be on their way.
Task<> wait_for_version(Request& request, const std::string& version);
// Runs `query` on the thread pool after wait_for_history() and the backfill. While it fails for
// lack of events that may still arrive, runs it again until the request's deadline.
Response query_history(Request& request, std::function<nlohmann::json(SpaceHistory&)> query);

nlohmann::json event_json(const EventPtr& event);
nlohmann::json write_json(const Written& write);

}  // namespace rejoin::node
