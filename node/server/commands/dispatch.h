// From the text of a request to the text of its response, the same for every transport.
#pragma once

#include <string>
#include <string_view>

#include "server/state/request.h"

namespace rejoin::node {

// Reuses the memory of `request`. Throws RequestError.
void parse_request(std::string_view text, nlohmann::json& request);
// Checks access and fields, and runs the command. Every failure becomes a response.
Task<Reply> run_request(ClientSession& session, nlohmann::json& request);
// Returns the response as a line.
Task<std::string> response_line(ClientSession& session, Reply reply);

}  // namespace rejoin::node
