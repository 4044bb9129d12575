// Commands in HTTP's words: fields in a query or a body, and statuses.
#pragma once

#include <string>
#include <string_view>

#include "server/commands/command.h"

namespace rejoin::node {

inline constexpr std::int64_t http_timeout_ms_max = 60'000;

// The request, as the admin socket takes it. A field may stand in either, and not in both.
// Reuses the memory of `spare`. Throws RequestError.
nlohmann::json request_of(const Command& command, std::string_view query, std::string body,
                          nlohmann::json spare = {});
unsigned status_of(const nlohmann::json& answer);

}  // namespace rejoin::node
