// Asks a node of any release for its spaces, in pages.
#pragma once

#include <chrono>
#include <cstddef>
#include <nlohmann/json.hpp>
#include <string>

#include "rejoin/node/admin_client.h"

namespace rejoin::command {

struct SpacePage {
  std::string prefix = {};
  std::string after = {};
  std::size_t limit = 1000;
  bool is_awake_only = false;
};

// Sends `status` or `spaces`. Releases up to 0.2.0 have no pages, so their response is filtered
// here. It has no `next`, and may exceed the limit.
Result<nlohmann::json> ask_page(node::AdminClient& client, const char* command,
                                const SpacePage& page,
                                std::chrono::milliseconds timeout = std::chrono::seconds(30));

// Makes such a response keep the limit.
void cut_to_limit(nlohmann::json& response, std::size_t limit);

// Whether the node refused a request because it does not know one of its fields.
bool is_unknown_field(const Error& error);

}  // namespace rejoin::command
