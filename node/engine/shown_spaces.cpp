#include "engine/shown_spaces.h"

#include <algorithm>
#include <array>

namespace rejoin::node {
namespace {

constexpr std::array system_spaces = {members_space, devices_space, local_space};

bool is_hidden(const Core& core, const std::string& space) {
  if (space == members_space) return !core.options().overlay || core.grant() != nullptr;
  return is_system_space(space);
}

}  // namespace

Result<std::vector<std::string>> shown_spaces_after(const Core& core, const std::string& after,
                                                    std::size_t count) {
  const std::size_t with_hidden = std::max(count, count + system_spaces.size());
  REJOIN_TRY_ASSIGN(std::vector<std::string> names, core.space_names(after, with_hidden));
  std::erase_if(names, [&](const std::string& space) { return is_hidden(core, space); });
  names.resize(std::min(names.size(), count));
  return names;
}

std::vector<std::string> shown_awake_spaces(const Core& core) {
  std::vector<std::string> names = core.awake_spaces();
  std::erase_if(names, [&](const std::string& space) { return is_hidden(core, space); });
  return names;
}

std::size_t shown_awake_count(const Core& core) {
  const auto hidden = std::ranges::count_if(system_spaces, [&](const char* space) {
    return core.is_awake(space) && is_hidden(core, space);
  });
  return core.awake_count() - static_cast<std::size_t>(hidden);
}

}  // namespace rejoin::node
