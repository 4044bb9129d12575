#include "history/affects.h"

#include <algorithm>

namespace rejoin::node::history {
namespace {

// For a write returned by writes_near().
bool write_affects(const Written& write, const Path& place) {
  if (write.path.starts_with(place)) return true;
  if (write.kind == Written::Kind::destroyed) {
    return std::ranges::count(write.places, place_hash(place)) > 0;
  }
  return write.kind == Written::Kind::remove_below || write.path.type() != Type::map;
}

}  // namespace

bool affects(const Event& event, std::span<const Path> places) {
  // The common case, which does not have to decode values.
  for (const Path& path : paths_of(event)) {
    if (std::ranges::any_of(places, [&](const Path& place) { return path.starts_with(place); })) {
      return true;
    }
  }
  return std::ranges::any_of(places, [&](const Path& place) {
    return std::ranges::any_of(writes_near(event, place),
                               [&](const Written& write) { return write_affects(write, place); });
  });
}

}  // namespace rejoin::node::history
