#include "nodes/child_order.h"

#include <algorithm>
#include <span>

namespace rejoin {

namespace {

constexpr std::size_t pages_per_window = 128;
constexpr std::size_t window_children_max = 16'384;
constexpr std::size_t windows_max = 8;
constexpr std::size_t uncached_children_max = 256;
// Bounds the growth of a window, and what it costs writers after its listing has ended.
constexpr std::size_t window_updates_max = 16'384;

std::vector<NodeIndex> copy_first(std::span<const NodeIndex> nodes, std::size_t count) {
  nodes = nodes.first(std::min(count, nodes.size()));
  return {nodes.begin(), nodes.end()};
}

}  // namespace

bool ChildOrder::Window::covers(const Key& key) const {
  return key.first.starts_with(prefix) && key.first >= from && (!end || key < Key(*end));
}

std::vector<NodeIndex> ChildOrder::page(NodeIndex map, std::string_view prefix,
                                        std::string_view from, std::size_t count) const {
  if (auto cached = cached_page(map, prefix, from, count)) return *std::move(cached);
  Window window{map, std::string(prefix), std::string(from)};
  if (count >= window_children_max) {
    fill(window, count);
    return std::move(window.children);
  }
  const std::size_t visited = fill(window, std::min(count * pages_per_window, window_children_max));
  std::vector<NodeIndex> children = copy_first(window.children, count);
  if (visited > uncached_children_max) {
    const std::lock_guard lock(readers_);
    if (windows_.size() == windows_max) windows_.erase(windows_.begin());
    windows_.push_back(std::move(window));
  }
  return children;
}

std::optional<std::vector<NodeIndex>> ChildOrder::cached_page(NodeIndex map,
                                                              std::string_view prefix,
                                                              std::string_view from,
                                                              std::size_t count) const {
  const std::lock_guard lock(readers_);
  for (const Window& window : windows_) {
    if (window.map != map || window.prefix != prefix || from < window.from) continue;
    const std::span rest(lower_bound(window, {from, Type{}}), window.children.end());
    if (rest.size() >= count || !window.end) return copy_first(rest, count);
  }
  return std::nullopt;
}

std::size_t ChildOrder::fill(Window& window, std::size_t capacity) const {
  std::vector<std::pair<Key, NodeIndex>> found;
  const auto truncate = [&] {
    const auto end = found.begin() + static_cast<std::ptrdiff_t>(capacity);
    std::ranges::nth_element(found, end);
    window.end.emplace(end->first);
    found.erase(end, found.end());
  };
  std::size_t visited = 0;
  for (NodeIndex child = pool_[window.map].first_child; child != no_node;
       child = pool_[child].next_sibling) {
    ++visited;
    if (const Key key = key_of(child); window.covers(key)) found.emplace_back(key, child);
    if (found.size() / 2 > capacity) truncate();
  }
  if (found.size() > capacity) truncate();
  std::ranges::sort(found);
  window.children.reserve(found.size());
  for (const auto& [key, child] : found) window.children.push_back(child);
  return visited;
}

std::vector<NodeIndex>::const_iterator ChildOrder::lower_bound(const Window& window,
                                                               const Key& key) const {
  return std::ranges::lower_bound(window.children, key, {},
                                  [&](NodeIndex child) { return key_of(child); });
}

void ChildOrder::update_windows(NodeIndex child) {
  for (Window& window : windows_) {
    if (window.map != pool_[child].parent || !window.covers(key_of(child))) continue;
    const auto position = lower_bound(window, key_of(child));
    if (position != window.children.end() && *position == child) {
      window.children.erase(position);
    } else {
      window.children.insert(position, child);
    }
    ++window.updates;
  }
  std::erase_if(windows_, [&](const Window& window) {
    return window.map == child || window.updates > window_updates_max;
  });
}

}  // namespace rejoin
