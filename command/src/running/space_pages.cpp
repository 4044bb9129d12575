#include "space_pages.h"

namespace rejoin::command {

Result<nlohmann::json> ask_page(node::AdminClient& client, const char* command,
                                const SpacePage& page, std::chrono::milliseconds timeout) {
  return client.call({{"command", command},
                      {"prefix", page.prefix},
                      {"after", page.after},
                      {"limit", page.limit},
                      {"awake", page.is_awake_only}},
                     timeout);
}

}  // namespace rejoin::command
