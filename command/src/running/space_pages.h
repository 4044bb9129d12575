// Asks a node for its spaces, in pages.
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

// Sends `status` or `spaces`.
Result<nlohmann::json> ask_page(node::AdminClient& client, const char* command,
                                const SpacePage& page,
                                std::chrono::milliseconds timeout = std::chrono::seconds(30));

}  // namespace rejoin::command
