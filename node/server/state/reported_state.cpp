#include "server/state/reported_state.h"

#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "base/named_path.h"
#include "rejoin/crdt/json.h"

namespace rejoin::node {
namespace {

constexpr std::size_t digested_cells_max = 10'000;

// Subtracts the cells below `map` from `budget`, and gives up as soon as it is exceeded.
bool fits_cell_budget(const MapView& map, std::size_t& budget) {
  for (const Child& child : map.first_children("", budget + 1)) {
    if (budget == 0) return false;
    --budget;
    if (child.type == Type::map && !fits_cell_budget(map.map(child.name), budget)) return false;
  }
  return true;
}

}  // namespace

ReportedState::ReportedState(const Document& document, Path place) : place_(std::move(place)) {
  update_all(document);
}

void ReportedState::update(const Document& document, const Path& path) {
  if (is_too_large_) return;
  for (const Path& typed : with_every_type(path)) {
    auto old = digests_.lower_bound(typed);
    while (old != digests_.end() && old->first.starts_with(typed)) old = digests_.erase(old);
  }

  std::size_t budget = digested_cells_max;
  const bool may_be_map = is_below_maps(path);
  is_too_large_ = may_be_map && !fits_cell_budget(document.root().at(as_name(path)), budget);
  if (!is_too_large_) {
    for (const Origin& origin : document.origins(path)) {
      const std::string text = origin.first.full_name() + ' ' + std::to_string(origin.at) + ' ' +
                               std::to_string(origin.count) + ' ' +
                               json_text(value_to_json(origin.value));
      digests_[origin.path] += hash_bytes(text).low;
    }
    is_too_large_ = digests_.size() > digested_cells_max;
  }
  if (is_too_large_) digests_.clear();
}

bool ReportedState::update_all(const Document& document) {
  const auto before = std::exchange(digests_, {});
  update(document, place_);
  return is_too_large_ || digests_ != before;
}

}  // namespace rejoin::node
