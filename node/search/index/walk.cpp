#include "search/index/walk.h"

#include <utility>

#include "host/paging.h"
#include "rejoin/crdt/types/map_walk.h"

namespace rejoin::node::search {
namespace {

// What is done under the node's lock at a time.
constexpr std::size_t steps_a_read = 64;
constexpr std::size_t bytes_a_read = 128U << 10;
constexpr std::size_t prefetched_max = 16;

}  // namespace

void Walk::advance(const Space& space, std::deque<Span>& spans) {
  const bool has_evicted = space.has_evicted();
  if (has_evicted) (void)space.load(next_paths());  // the read below reports a failure
  std::size_t steps = 0;
  try {
    space.read([&](const Document& document) {
      const std::size_t steps_max = has_evicted ? prefetched_max : steps_a_read;
      for (std::size_t bytes = 0; !is_done() && steps < steps_max && bytes < bytes_a_read;
           ++steps) {
        bytes += step(document, spans);
      }
    });
  } catch (const LoadError&) {
    if (steps == 0) throw;  // otherwise it may only have reached the limit of one operation
  }
}

std::vector<Path> Walk::next_paths() const {
  std::vector<Path> paths;
  paths.reserve(prefetched_max);
  for (auto level = levels_.rbegin(); level != levels_.rend() && paths.empty(); ++level) {
    for (const std::string& name : level->names) {
      if (paths.size() == prefetched_max) break;
      paths.push_back(level->place.as_maps().map(name));
    }
  }
  for (auto key = subtrees_.begin(); key != subtrees_.end() && paths.size() < prefetched_max;
       ++key) {
    paths.push_back(Place::of_key(*key).as_maps());
  }
  return paths;
}

// Changes nothing if it throws. Returns the bytes that it has copied.
std::size_t Walk::step(const Document& document, std::deque<Span>& spans) {
  if (levels_.empty()) {
    const Range subtree = Range::with_prefix(*subtrees_.begin());
    subtrees_.erase(subtrees_.begin(), subtrees_.lower_bound(subtree.high));
    covered_ = subtree.low;
    levels_.push_back({Place::of_key(subtree.low)});
    return 0;
  }
  Level& level = levels_.back();
  const std::size_t depth = level.place.names.size();
  std::vector<ItemCopy> items;
  if (depth == layout_.depth()) {
    if (const auto item = ItemView::at(document, level.place)) {
      items.push_back(item->copy(level.place.key(), layout_));
    }
  } else if (!level.names.empty()) {
    Place child = level.place;
    child.names.push_back(std::move(level.names.front()));
    level.names.pop_front();
    levels_.push_back({std::move(child)});
    return 0;
  } else if (level.has_more) {
    list_children(document, level);
    return level.names.size() * sizeof(std::string);
  } else if (depth + 1 == layout_.depth() && layout_.has_elements()) {
    items = ItemView::copy_elements(document, level.place, layout_);
  }
  const bool ends_span = !items.empty() || levels_.size() == 1;
  const std::size_t bytes = ends_span ? cover(level.place, std::move(items), spans) : 0;
  levels_.pop_back();
  return bytes;
}

void Walk::list_children(const Document& document, Level& level) const {
  const std::size_t depth = level.place.names.size();
  if (const Selector::Step& wanted = layout_.pattern.steps[depth]; !wanted.is_any) {
    level.names.push_back(wanted.name);
    level.has_more = false;
    return;
  }
  const MapView map = map_at(document, level.place.names);
  // Listing visits every resident child, and reads the evicted ones that it returns.
  const std::size_t page = has_evicted(document) ? std::min<std::size_t>(page_, 1024) : page_;
  std::vector<Child> children = children_from(map, "", level.from, page);
  level.has_more = children.size() == page;
  if (level.has_more) level.from = children.back().name + '\0';
  for (Child& child : children) {
    if (layout_.matches(depth, child.name)) level.names.push_back(std::move(child.name));
  }
}

std::size_t Walk::cover(const Place& place, std::vector<ItemCopy> items, std::deque<Span>& spans) {
  std::size_t bytes = 0;
  for (const ItemCopy& item : items) {
    for (const Part& part : item.parts) bytes += part.bytes();
  }
  std::string end = Range::with_prefix(place.key()).high;
  spans.push_back({{std::exchange(covered_, end), end}, std::move(items)});
  return bytes;
}

}  // namespace rejoin::node::search
