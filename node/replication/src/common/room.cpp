#include "common/room.h"

#include <algorithm>

#include "core/core.h"
#include "host/hosting.h"

namespace rejoin::node {

namespace {
// Content is briefly in memory several times: as received, in the state, and in a batch.
constexpr std::size_t content_copies = 4;
constexpr std::size_t bytes_per_cell = 400;
constexpr std::size_t encoded_cell_bytes_min = 12;
}  // namespace

bool Room::is_bounded(const std::string& space) const {
  return bytes_ != SIZE_MAX && !is_system_space(space);
}

bool Room::fits(const std::string& space, std::size_t bytes) {
  if (bytes > bytes_) refused_[space] = bytes;
  return bytes <= bytes_;
}

bool Room::take(const std::string& space, std::size_t bytes) {
  if (!fits(space, bytes)) return false;
  bytes_ -= bytes;
  refused_.erase(space);
  return true;
}

bool Room::take(const std::string& space, const Event& event) {
  if (!is_bounded(space)) return true;
  const std::size_t bytes = event.encoded().size();
  const auto cells =
      std::min<std::size_t>(event.last() - event.first() + 1, bytes / encoded_cell_bytes_min);
  return take(space, content_copies * bytes + bytes_per_cell * cells);
}

bool Room::take(const std::string& space, const Delta& delta) {
  return !is_bounded(space) ||
         take(space, content_copies * unpacked_bytes(delta) + bytes_per_cell * delta.cells);
}

bool Room::may_fit(const std::string& space, std::size_t transfer_bytes) {
  return !is_bounded(space) || fits(space, content_copies * transfer_bytes);
}

bool Room::is_short(const std::string& space) const {
  const auto wanted = refused_.find(space);
  return wanted != refused_.end() && wanted->second > bytes_;
}

}  // namespace rejoin::node
