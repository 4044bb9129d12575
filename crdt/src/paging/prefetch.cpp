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

std::optional<std::pair<NodeIndex, Step>> Pager::first_missing(std::span<const Step> steps) {
  NodeIndex parent = NodeTree::root;
  for (const Step& step : steps) {
    if (!tree_.node(parent).split) break;
    const NodeIndex child = tree_.find_resident_child(parent, step.type, step.key);
    if (child == no_node) {
      if (!tree_.node(parent).partial) break;
      return std::pair(parent, step);
    }
    tree_.node(child).used = true;
    parent = child;
  }
  return std::nullopt;
}

// The source may still show such cells, and only a load on demand leaves them out.
bool Pager::has_deleted_below(std::string_view key) const {
  const auto next = deleted_.lower_bound(key);
  return next != deleted_.end() && next->first.starts_with(key);
}

std::optional<std::string> Pager::first_evicted(std::span<const Step> steps) {
  const auto missing = first_missing(steps);
  if (!missing) return std::nullopt;
  const auto& [parent, step] = *missing;
  if (is_known_absent(parent, step, tree_.hash_of_child(parent, step))) return std::nullopt;
  std::string key = stored_key(tree_, parent);
  Writer out(key);
  encode(step, out);
  return key;
}

bool Pager::install(const std::string& key, const StoredCells& cells) {
  std::vector<Step> steps;
  if (has_deleted_below(key) || !decode_stored_key(key, steps)) return false;
  const auto missing = first_missing(steps);
  if (!missing) return false;
  const auto& [parent, step] = *missing;
  if (tree_.depth_of(parent) + 1 != steps.size()) return false;  // its parent was evicted
  const NodeIndex top = add_unit(parent, step, cells);
  if (top == no_node) {
    note_absent(parent, step, tree_.hash_of_child(parent, step));
    return false;
  }
  tree_.node(top).used = true;
  return tree_.node(top).partial;
}

void Prefetch::add(const Document& document, std::span<const Step> steps) {
  Pager& pager = *pager_if_paged(document);
  std::optional<std::string> key = pager.first_evicted(steps);
  if (!key) return;
  if (units_.empty()) {
    source_ = pager.source();
    checkpoint_ = pager.index().durable();
    bytes_max_ =
        std::max(prefetched_bytes_min, pager.cache().bytes_max / prefetched_cache_fraction);
    unit_bytes_max_ = pager.cache().load_bytes_max;
  }
  units_.try_emplace(*std::move(key));
}

void Prefetch::add(const Document& document, const Path& path) {
  if (!has_evicted(document)) return;
  add(document, std::span(path.steps()));
  const Expiries& expiries = ViewAccess::store(document.root())->expiries;
  if (!expiries.index().is_stored() || !expiries.is_any_due()) return;
  std::vector<Step> mirror{{Type::map, expiry_map}, {Type::map, timetable_name}};
  for (const Step& step : path.steps()) mirror.push_back({Type::map, step.key});
  add(document, std::span<const Step>(mirror));
}

void Prefetch::add(const Document& document, const Event& event) {
  if (!has_evicted(document)) return;
  EventEffects effects(event);
  std::vector<Step> steps;
  for (Effect effect; effects.next(effect);) {
    if (effect.steps.empty() && effect.shared == steps.size()) continue;
    steps.resize(effect.shared);
    steps.insert(steps.end(), effect.steps.begin(), effect.steps.end());
    add(document, std::span<const Step>(steps));
  }
}

Status Prefetch::read(bool may_wait) {
  std::size_t total = 0;
  for (auto& [key, unit] : units_) {
    if (total > bytes_max_) break;
    const auto scan = [&, &key = key](std::string_view from, const CellSource::Visitor& visit) {
      if (!from.starts_with(key)) return Status();
      return may_wait ? source_->scan(from, visit) : source_->scan_cached(from, visit);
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
  bool has_more = false;
  const Status built = catch_load_error([&] {
    for (const auto& [key, cells] : units_) has_more |= cells && pager->install(key, *cells);
  });
  if (!built) return built.error();
  return has_more;
}

}  // namespace rejoin
