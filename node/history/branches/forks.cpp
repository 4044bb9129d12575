#include <algorithm>
#include <map>
#include <utility>

#include "history/affects.h"
#include "history/queries.h"

namespace rejoin::node::history {
namespace {

constexpr std::size_t last_events_bytes_max = 64u << 20;

struct Distance {
  double concurrent_share = 0;  // of all pairs of events
  std::uint64_t millis = 0;
};

// Of two nodes. Those of `theirs` that are concurrent with an event follow each other.
Distance distance_between(const SeenEvents& ours, const SeenEvents& theirs) {
  Distance distance;
  const auto pairs = static_cast<double>(ours.size() * theirs.size());
  for (const SeenEvent* own : ours) {
    const auto begin = std::ranges::partition_point(
        theirs, [&](const SeenEvent* other) { return own->saw(*other); });
    const auto end = std::partition_point(
        begin, theirs.end(), [&](const SeenEvent* other) { return !other->saw(*own); });
    if (begin == end) continue;
    distance.concurrent_share += static_cast<double>(end - begin) / pairs;
    for (const SeenEvent* other : {*begin, *(end - 1)}) {
      const auto [early, late] =
          std::minmax({own->event->time().millis(), other->event->time().millis()});
      distance.millis = std::max(distance.millis, late - early);
    }
  }
  return distance;
}

// Each event of a node has seen those before it. One that fell back to a backup counts as two.
std::vector<SeenEvents> by_node(const SeenEvents& events) {
  std::vector<SeenEvents> nodes;
  for (const SeenEvent* one : events) {
    const auto known = std::ranges::find_if(nodes, [&](const SeenEvents& node) {
      return node.back()->event->writer().is_kin_of(one->event->writer()) && one->saw(*node.back());
    });
    (known == nodes.end() ? nodes.emplace_back() : *known).push_back(one);
  }
  return nodes;
}

}  // namespace

Result<LastEvents> last_events(const Archive& archive, const std::string& space, const Path& place,
                               std::size_t limit) {
  LastEvents last;
  const std::size_t clock_bytes = archive.clock(space).size() * sizeof(Dot);
  std::size_t bytes = 0;
  const std::vector<Path> places = with_every_type(place);
  auto status = for_each_touching(archive, space, places, true, [&](const EventPtr& event) {
    if (event->time().millis() == 0 || !affects(*event, places)) return true;
    last.more = last.events.size() == limit || bytes > last_events_bytes_max;
    if (last.more) return false;
    bytes += event->encoded().size() + clock_bytes;
    last.events.push_back({event, {}});
    return true;
  });
  if (!status.ok()) return std::move(status).error();
  last.looked_at = last.events.size();
  const bool has_one_writer = std::ranges::all_of(last.events, [&](const SeenEvent& one) {
    return one.event->writer() == last.events.front().event->writer();
  });
  if (has_one_writer) last.events.clear();
  std::ranges::reverse(last.events);

  std::map<ReplicaId, const SeenEvent*> previous;
  for (SeenEvent& one : last.events) {
    const Event& event = *one.event;
    const SeenEvent* before = std::exchange(previous[event.writer()], &one);
    if (before == nullptr || before->event->last() + 1 != event.first()) {
      auto seen = archive.seen(space, event.writer(), event.last());
      if (!seen.ok()) return std::move(seen).error();
      one.seen = *std::move(seen);
    }
    if (before != nullptr) one.seen.join(before->seen);
    one.seen.join(event.dependencies());
    one.seen.advance(event.id());
  }
  return last;
}

std::vector<Fork> forks_in(const SeenEvents& events) {
  std::vector<Fork> forks;
  std::map<ReplicaId, std::vector<std::size_t>> by_writer;
  for (std::size_t i = 0; i < events.size(); ++i) {
    std::size_t begin = i;
    for (const auto& [writer, earlier] : by_writer) {
      const auto unseen = std::ranges::partition_point(
          earlier, [&](std::size_t other) { return events[i]->saw(*events[other]); });
      if (unseen != earlier.end()) begin = std::min(begin, *unseen);
    }
    by_writer[events[i]->event->writer()].push_back(i);
    if (begin == i) continue;
    for (; !forks.empty() && forks.back().end > begin; forks.pop_back()) {
      begin = std::min(begin, forks.back().begin);
    }
    forks.push_back({begin, i + 1});
  }
  return forks;
}

Sides sides_of(const SeenEvents& fork) {
  Sides found;
  std::vector<SeenEvents> nodes = by_node(fork);
  double widest = 0;
  for (std::size_t a = 0; a < nodes.size(); ++a) {
    for (std::size_t b = 0; b < a; ++b) {
      const Distance distance = distance_between(nodes[a], nodes[b]);
      widest = std::max(widest, distance.concurrent_share);
      found.apart_millis = std::max(found.apart_millis, distance.millis);
    }
  }
  for (SeenEvents& node : nodes) {
    const auto is_near = [&](const SeenEvents& other) {
      return distance_between(node, other).concurrent_share < widest / 2;
    };
    const auto side = std::ranges::find_if(
        found.sides, [&](const auto& others) { return std::ranges::all_of(others, is_near); });
    (side == found.sides.end() ? found.sides.emplace_back() : *side).push_back(std::move(node));
  }
  return found;
}

}  // namespace rejoin::node::history
