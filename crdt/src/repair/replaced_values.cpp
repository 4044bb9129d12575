#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "host/repair.h"
#include "paging/pager.h"
#include "rebase/holding.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/reserved.h"
#include "types/view_access.h"

namespace rejoin {

namespace {

std::string json_at(const Document& document, const Path& path) {
  const Result<nlohmann::json> json = to_json(document, path);
  const bool is_absent = !json && json.error().code == ErrorCode::not_found;
  if (!json && !is_absent) throw LoadError(json.error());
  return json_text(is_absent ? nlohmann::json() : *json);
}

// Each entry counts as an operation of its own for the limit on loads.
void make_room(Document& document, Document& successor) {
  if (!is_paged(document)) return;
  CellCache& cache = ViewAccess::store(document.root())->pager->cache();
  cache.loaded_bytes = 0;
  if (cache.bytes <= cache.bytes_max) return;
  evict(document, SIZE_MAX);
  evict(successor, SIZE_MAX);
}

Error cannot_hold(const Path& path) {
  return make_error(ErrorCode::limit_exceeded,
                    "cannot repair the space, because this entry is too large or too deep to be "
                    "held; save the entry from each node, and then remove it",
                    path.to_string());
}

}  // namespace

Result<ReplacedValues> replaced_values(Document& document, Document& successor,
                                       const Suspects& suspects,
                                       const std::vector<HiddenPlace>& erased) {
  constexpr std::size_t depth_max = limits::path_depth_max - mirror_depth - 1;
  ViewAccess::store(successor.root())
      ->expiries.set_time(ViewAccess::store(document.root())->expiries.now());
  ReplacedValues values;
  std::size_t bytes = 0;
  for (const Path& path : suspects.entries) {
    make_room(document, successor);
    std::string ours;
    bool differs = false;
    bool is_held = false;
    const Status read = catch_load_error([&] {
      ours = json_at(document, path);
      differs = ours != json_at(successor, path);
      is_held = differs && is_value_held(successor, path, ours);
    });
    if (!read)
      return read.error().code == ErrorCode::limit_exceeded ? cannot_hold(path) : read.error();
    if (!differs) continue;
    if (is_erased(path, erased)) {
      values.erased.insert(path);
      continue;
    }
    if (is_held) continue;
    if (path.depth() > depth_max || ours.size() > limits::value_bytes_max) return cannot_hold(path);
    bytes += ours.size();
    if (values.entries.size() == repaired_entries_max ||
        (bytes > repaired_bytes_max && !values.entries.empty())) {
      values.is_complete = false;
      break;
    }
    values.entries.push_back({path, std::move(ours)});
  }
  make_room(document, successor);
  return values;
}

bool is_erased(const Path& path, const std::vector<HiddenPlace>& places) {
  if (places.empty()) return false;
  return std::ranges::any_of(with_every_type(path), [&](const Path& typed) {
    return std::ranges::any_of(
        places, [&](const HiddenPlace& place) { return place.covers(typed.steps()); });
  });
}

bool has_value_of(const Document& document, const HeldWrite& write) {
  std::vector<Path> present = with_every_type(write.path);
  std::erase_if(present, [&](const Path& path) { return !document.exists(path); });
  if (present.empty()) return write.json == "null";
  return std::ranges::any_of(
      present, [&](const Path& path) { return json_at(document, path) == write.json; });
}

}  // namespace rejoin
