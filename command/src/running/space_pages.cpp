#include "space_pages.h"

#include <utility>

#include "answer_fields.h"

namespace rejoin::command {

Result<nlohmann::json> ask_page(node::AdminClient& client, const char* command,
                                const SpacePage& page, std::chrono::milliseconds timeout) {
  auto response = client.call({{"command", command},
                               {"prefix", page.prefix},
                               {"after", page.after},
                               {"limit", page.limit},
                               {"awake", page.is_awake_only}},
                              timeout);
  if (!response && is_unknown_field(response.error())) {
    response = client.call({{"command", command}}, timeout);
  }
  if (!response || response->contains("next")) return response;
  std::vector<nlohmann::json> spaces = objects_of(*response, "spaces");
  std::erase_if(spaces, [&](const nlohmann::json& space) {
    const std::string name = text_of(space, "name");
    return !name.starts_with(page.prefix) || (!page.after.empty() && name <= page.after);
  });
  (*response)["spaces"] = std::move(spaces);
  return response;
}

void cut_to_limit(nlohmann::json& response, std::size_t limit) {
  std::vector<nlohmann::json> spaces = objects_of(response, "spaces");
  if (spaces.size() <= limit) return;
  spaces.resize(limit);
  response["next"] = text_of(spaces.back(), "name");
  response["spaces"] = std::move(spaces);
}

bool is_unknown_field(const Error& error) {
  return error.code == ErrorCode::invalid_argument && error.message.ends_with("is not known here");
}

}  // namespace rejoin::command
