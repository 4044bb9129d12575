#include "engine/callbacks/deadlock_detection.h"

#include <mutex>
#include <set>
#include <utility>
#include <vector>

#include "rejoin/crdt/assert.h"

namespace rejoin::node {
namespace {

thread_local constinit const HeldResource* innermost_holding = nullptr;

// An edge leads from a resource to one that its holder waits for.
struct WaitGraph {
  std::mutex mutex;
  std::multiset<std::pair<const void*, const void*>> edges;
};

// Never destroyed, because a node may be a static object.
WaitGraph& wait_graph() {
  static auto* const only = new WaitGraph;
  return *only;
}

bool leads_to_this_thread(const WaitGraph& graph, const void* resource) {
  std::set<const void*> seen{resource};
  for (std::vector<const void*> open{resource}; !open.empty();) {
    const void* const next = open.back();
    open.pop_back();
    if (HeldResource::is_held(next)) return true;
    for (auto edge = graph.edges.lower_bound({next, nullptr});
         edge != graph.edges.end() && edge->first == next; ++edge) {
      if (seen.insert(edge->second).second) open.push_back(edge->second);
    }
  }
  return false;
}

}  // namespace

HeldResource::HeldResource(const void* resource)
    : resource_(resource), outer_(std::exchange(innermost_holding, this)) {}

HeldResource::~HeldResource() { innermost_holding = outer_; }

bool HeldResource::is_held(const void* resource) {
  for (const HeldResource* held = innermost_holding; held != nullptr; held = held->outer_) {
    if (held->resource_ == resource) return true;
  }
  return false;
}

bool HeldResource::is_any_held() { return innermost_holding != nullptr; }

BlockedWait::BlockedWait(const void* resource) : resource_(resource) {
  if (innermost_holding == nullptr) return;
  WaitGraph& graph = wait_graph();
  const std::lock_guard guard(graph.mutex);
  is_deadlock_ = leads_to_this_thread(graph, resource);
  if (is_deadlock_) return;
  for (const HeldResource* held = innermost_holding; held != nullptr; held = held->outer_) {
    graph.edges.emplace(held->resource_, resource);
  }
}

void require_no_deadlock(const BlockedWait& for_a_node) {
  REJOIN_REQUIRE(!for_a_node.is_deadlock(),
                 "callbacks of two nodes wait for each other; do not use another node inside a "
                 "callback of transact() or read()");
}

BlockedWait::~BlockedWait() {
  if (innermost_holding == nullptr || is_deadlock_) return;
  WaitGraph& graph = wait_graph();
  const std::lock_guard guard(graph.mutex);
  for (const HeldResource* held = innermost_holding; held != nullptr; held = held->outer_) {
    graph.edges.erase(graph.edges.find({held->resource_, resource_}));
  }
}

}  // namespace rejoin::node
