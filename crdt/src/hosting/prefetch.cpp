// Loading ahead: Prefetch, and the part of Pager that serves it.
#include <algorithm>

#include "cells/effect.h"
#include "nodes/node_paths.h"
#include "paging/pager.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/reserved.h"
#include "store/store.h"
#include "types/view_access.h"

namespace rejoin {

namespace {

// One prefetch reads at most this fraction of the cache size, but at least so many bytes.
constexpr std::size_t prefetched_cache_fraction = 4;
constexpr std::size_t prefetched_bytes_min = 256u << 10;

Pager* pager_if_paged(const Document& document) {
  return ViewAccess::store(document.root())->pager.get();
}

}  // namespace

NodeIndex Pager::find_resident(std::span<const Step> steps) const {
  NodeIndex index = NodeTree::root;
  for (const Step& step : steps) {
    if (index != no_node) index = tree_.find_resident_child(index, step.type, step.key);
  }
  return index;
}

// The source may still show such cells, and only a load on demand leaves them out.
bool Pager::has_deleted_below(std::string_view key) const {
  const auto next = deleted_.lower_bound(key);
  return next != deleted_.end() && next->first.starts_with(key);
}

Pager::Evicted Pager::first_evicted(std::span<const Step> steps, bool of_all_types) {
  Evicted evicted;
  NodeIndex parent = NodeTree::root;
  for (const Step& step : steps) {
    if (parent == no_node || !tree_.node(parent).split) break;
    const NodeIndex child = tree_.find_resident_child(parent, step.type, step.key);
    if (child != no_node) tree_.node(child).used = true;
    const NodeIndex above = std::exchange(parent, child);
    if (!tree_.node(above).partial) continue;
    of_all_types &= tree_.node(above).type == Type::map &&
                    !(above == NodeTree::root && is_system_name(step.key.contents()));
    TypeSet types;
    if (of_all_types) {
      types = unread_types(above, step.key);
      if (types.none()) note_name_loaded(above, step.key);
    } else if (child == no_node && !is_known_absent(above, step)) {
      types.set(static_cast<std::size_t>(step.type));
    }
    if (types.none()) continue;
    const std::string map = stored_key(tree_, above);
    if (of_all_types && !stored_types_.contains(above)) evicted.unsurveyed_map = map;
    for (std::uint8_t number = 1; is_known_type(number); ++number) {
      if (!types[number]) continue;
      Writer out(evicted.units.emplace_back(map));
      encode(Step{Type{number}, step.key}, out);
    }
  }
  return evicted;
}

void Pager::note_stored_types(const std::string& map, TypeSet types) {
  std::vector<Step> steps;
  const NodeIndex index = decode_stored_key(map, steps) ? find_resident(steps) : no_node;
  if (index != no_node && tree_.node(index).partial) stored_types_.try_emplace(index, types);
}

bool Pager::install(const std::string& key, const StoredCells& cells) {
  std::vector<Step> steps;
  if (has_deleted_below(key) || !decode_stored_key(key, steps)) return false;
  const Step& step = steps.back();
  const NodeIndex parent = find_resident(std::span(steps).first(steps.size() - 1));
  if (parent == no_node || !tree_.node(parent).partial ||
      tree_.find_resident_child(parent, step.type, step.key) != no_node) {
    return false;
  }
  const NodeIndex top = add_unit(parent, step, cells);
  if (top == no_node) note_absent(parent, step);
  if (unread_types(parent, step.key).none()) note_name_loaded(parent, step.key);
  if (top == no_node) return false;
  tree_.node(top).used = true;
  return tree_.node(top).partial;
}

void Prefetch::add(const Document& document, std::span<const Step> steps, bool of_all_types) {
  Pager& pager = *pager_if_paged(document);
  Pager::Evicted evicted = pager.first_evicted(steps, of_all_types);
  if (evicted.units.empty()) return;
  if (units_.empty()) {
    source_ = pager.source();
    checkpoint_ = pager.index().durable();
    bytes_max_ =
        std::max(prefetched_bytes_min, pager.cache().bytes_max / prefetched_cache_fraction);
    unit_bytes_max_ = pager.cache().load_bytes_max;
  }
  for (std::string& key : evicted.units) units_.try_emplace(std::move(key));
  if (evicted.unsurveyed_map) maps_.try_emplace(*std::move(evicted.unsurveyed_map));
}

void Prefetch::add(const Document& document, const Path& path) {
  if (!has_evicted(document)) return;
  add(document, path.steps(), true);
  const Expiries& expiries = ViewAccess::store(document.root())->expiries;
  if (!expiries.index().is_stored() || !expiries.is_any_due()) return;
  std::vector<Step> mirror{{Type::map, expiry_map}, {Type::map, timetable_name}};
  for (const Step& step : path.steps()) mirror.push_back({Type::map, step.key});
  add(document, mirror, false);
}

void Prefetch::add(const Document& document, const Event& event) {
  if (!has_evicted(document)) return;
  EventEffects effects(event);
  std::vector<Step> steps;
  for (Effect effect; effects.next(effect);) {
    if (effect.steps.empty() && effect.shared == steps.size()) continue;
    steps.resize(effect.shared);
    steps.insert(steps.end(), effect.steps.begin(), effect.steps.end());
    add(document, steps, false);
  }
}

Status Prefetch::read(bool may_wait) {
  const auto scan_all = [&](std::string_view from, const CellSource::Visitor& visit) {
    return may_wait ? source_->scan(from, visit) : source_->scan_cached(from, visit);
  };
  for (auto& [map, types] : maps_) {
    REJOIN_TRY_ASSIGN(types, read_stored_types(scan_all, map));
  }
  const auto is_ruled_out = [&](std::string_view key) {
    return std::ranges::any_of(maps_, [&](const auto& map) {
      const std::string_view step = key.substr(std::min(map.first.size(), key.size()));
      return key.starts_with(map.first) && !step.empty() && step_length(step) == step.size() &&
             !map.second[static_cast<std::uint8_t>(step.front())];
    });
  };
  std::size_t total = 0;
  for (auto& [key, unit] : units_) {
    if (total > bytes_max_) break;
    if (is_ruled_out(key)) continue;
    const auto scan = [&, &key = key](std::string_view from, const CellSource::Visitor& visit) {
      return from.starts_with(key) ? scan_all(from, visit) : Status();
    };
    StoredCells cells;
    std::size_t bytes = 0;
    if (Status read = read_unit(scan, key, cells, bytes, unit_bytes_max_); !read) return read;
    unit = std::move(cells);
    total += bytes;
  }
  return {};
}

void Prefetch::read() { outcome_ = read(true); }

bool Prefetch::read_cached() { return read(false).ok(); }

// A unit that changed after its request cannot be evicted before a later checkpoint is durable.
Result<bool> Prefetch::install(const Document& document) {
  Pager* pager = pager_if_paged(document);
  if (units_.empty() || pager == nullptr || pager->source() != source_) return false;
  if (!outcome_) return outcome_.error();
  if (pager->index().durable() != checkpoint_) return true;
  for (const auto& [map, types] : maps_) pager->note_stored_types(map, types);
  bool has_more = false;
  const Status built = catch_load_error([&] {
    for (const auto& [key, cells] : units_) has_more |= cells && pager->install(key, *cells);
  });
  if (!built) return built.error();
  return has_more;
}

}  // namespace rejoin
