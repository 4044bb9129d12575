#include "space/room.h"

#include <algorithm>

#include "rejoin/crdt/hosting.h"

namespace rejoin::node {

namespace {
// Content is there several times for a while: as it came, in the state, and on its way to the disk.
constexpr std::size_t content_copies = 4;
constexpr std::size_t bytes_a_cell = 400;
constexpr std::size_t encoded_cell_bytes_min = 12;
constexpr Micros report_pause_without_room = std::chrono::minutes(1);
}  // namespace

bool Room::fits(const SpaceReplica& space, std::size_t bytes) {
  if (bytes > bytes_) wanted_[space.name] = bytes;
  return bytes <= bytes_;
}

bool Room::take(const SpaceReplica& space, std::size_t bytes) {
  if (!fits(space, bytes)) return false;
  bytes_ -= bytes;
  wanted_.erase(space.name);
  return true;
}

bool Room::take(const SpaceReplica& space, const Event& event) {
  if (!is_bounded(space)) return true;
  const std::size_t bytes = event.encoded().size();
  const auto cells =
      std::min<std::size_t>(event.last() - event.first() + 1, bytes / encoded_cell_bytes_min);
  return take(space, content_copies * bytes + bytes_a_cell * cells);
}

bool Room::take(const SpaceReplica& space, const Delta& delta) {
  return !is_bounded(space) ||
         take(space, content_copies * unpacked_bytes(delta) + bytes_a_cell * delta.cells);
}

bool Room::may_fit(const SpaceReplica& space, std::size_t transfer_bytes) {
  return !is_bounded(space) || fits(space, content_copies * transfer_bytes);
}

bool Room::may_report(const SpaceReplica& space, const Peer& peer) {
  const auto wanted = wanted_.find(space.name);
  return wanted == wanted_.end() || wanted->second <= bytes_ ||
         limit(peer, "no room " + space.name, report_pause_without_room);
}

}  // namespace rejoin::node
