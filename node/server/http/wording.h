// Commands in HTTP's words: fields in a query or a body, and statuses.
#pragma once

#include <string>
#include <string_view>

#include "doors/commands/table.h"

namespace rejoin::node {

inline constexpr std::int64_t http_timeout_ms_max = 60'000;

// Whether a query has it as it is; all else is JSON there.
bool is_text(const CommandField& field);
// The request, as the admin socket takes it. A field may stand in either, and not in both.
Result<nlohmann::json> request_of(const Command& command, std::string_view query, std::string body);
unsigned status_of(const nlohmann::json& answer);

}  // namespace rejoin::node
