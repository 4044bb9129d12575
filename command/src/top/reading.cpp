#include "reading.h"

#include <algorithm>
#include <utility>

#include "running/answer_fields.h"
#include "running/space_pages.h"

namespace rejoin::command::top {
namespace {

constexpr std::chrono::seconds patience{3};
constexpr std::size_t spaces_read_max = 200;

Result<nlohmann::json> read_status(node::AdminClient& client, const std::string& space) {
  const auto ask = [&](const SpacePage& page) {
    return ask_page(client, "status", page, patience);
  };
  REJOIN_TRY_ASSIGN(nlohmann::json status, ask({.limit = spaces_read_max}));
  if (text_of(status, "next").empty()) return status;
  REJOIN_TRY_ASSIGN(const nlohmann::json awake,
                    ask({.limit = spaces_read_max, .is_awake_only = true}));
  std::vector<nlohmann::json> spaces = objects_of(awake, "spaces");
  if (spaces.empty()) spaces = objects_of(status, "spaces");
  const auto is_wanted = [&](const nlohmann::json& one) { return text_of(one, "name") == space; };
  if (!space.empty() && std::ranges::none_of(spaces, is_wanted)) {
    REJOIN_TRY_ASSIGN(const nlohmann::json page, ask({.prefix = space, .limit = 1}));
    for (nlohmann::json& one : objects_of(page, "spaces")) {
      if (is_wanted(one)) spaces.insert(spaces.begin(), std::move(one));
    }
  }
  status["spaces"] = std::move(spaces);
  return status;
}

}  // namespace

Result<Reading> read_node(node::AdminClient& client, const std::string& space) {
  auto status = read_status(client, space);
  if (!status) return status.error();
  auto health = client.call({{"command", "health"}}, patience);
  if (!health) return health.error();
  auto members = client.call({{"command", "members"}}, patience);
  if (!members) return members.error();
  return Reading{*std::move(status), texts_of(*health, "reasons"), objects_of(*members, "members"),
                 std::chrono::steady_clock::now()};
}

void Readings::take(Reading reading) {
  const bool goes_on =
      last_ && integer_of(last_->status, "pid") == integer_of(reading.status, "pid");
  before_ = goes_on ? std::move(last_) : std::nullopt;
  last_ = std::move(reading);
  trouble_.clear();
}

}  // namespace rejoin::command::top
