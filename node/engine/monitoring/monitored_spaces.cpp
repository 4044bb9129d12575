#include "engine/monitoring/monitored_spaces.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <string>
#include <utility>

#include "engine/runtime.h"
#include "engine/shown_spaces.h"

namespace rejoin::node {
namespace {

constexpr std::size_t monitored_max = 1000;

// Dormant spaces are read from the store, so this releases the node's lock between batches.
Result<std::vector<SpaceStatus>> all_spaces(const Runtime& runtime) {
  constexpr std::size_t batch_size = 64;
  std::vector<SpaceStatus> all;
  for (;;) {
    REJOIN_TRY_ASSIGN(auto batch,
                      runtime.status_after(all.empty() ? "" : all.back().name, batch_size));
    std::ranges::move(batch, std::back_inserter(all));
    if (batch.size() < batch_size || all.size() >= monitored_max) return all;
  }
}

}  // namespace

std::vector<SpaceStatus> monitored_spaces(Runtime& runtime) {
  const std::size_t total = runtime.core().ask(
      [](const Core& core) { return shown_awake_count(core) + core.dormant_count(); });
  if (total <= monitored_max) {
    if (auto all = all_spaces(runtime)) return *std::move(all);
  }
  std::vector<SpaceStatus> spaces = runtime.awake_status();
  std::set<std::string> seen;
  for (const SpaceStatus& space : spaces) seen.insert(space.name);
  std::size_t looked_up = 0;
  for (const SpaceConfig& listed : runtime.options().spaces) {
    if (seen.contains(listed.name)) continue;
    if (++looked_up > monitored_max) break;
    SpaceStatus status = runtime.status(listed.name);
    if (status.durable) spaces.push_back(std::move(status));  // or else it was removed
  }
  return spaces;
}

}  // namespace rejoin::node
