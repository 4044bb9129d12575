// From the text of a request to the text of its response, the same for every transport.
#pragma once

#include <string>
#include <string_view>

#include "server/state/request.h"

namespace rejoin::node {

// Reuses the memory of `request`. Throws RequestError.
void parse_request(std::string_view text, nlohmann::json& request);
// Checks access and fields, and runs the command. Every failure becomes a response. If it sets
// ClientSession::unsynced, the reply must go through ClientSession::held.
Task<Reply> run_request(ClientSession& session, nlohmann::json& request);
// Returns the response as a line.
Task<std::string> response_line(Connection& connection, Reply reply, bool is_large);

}  // namespace rejoin::node
