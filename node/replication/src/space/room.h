// Whether there is memory for what peers send (Core::set_room).
#pragma once

#include <limits>
#include <map>
#include <string>

#include "tables.h"

namespace rejoin::node {

// What is refused is not acknowledged, so it stays at the peer. The member list and the records of
// devices, with their revocations, always fit.
class Room : Part {
 public:
  explicit Room(Context& context) : Part(context) {}

  void set(std::size_t bytes) { bytes_ = bytes; }
  // Each is true, and counts it, when it fits.
  bool take(const SpaceReplica& space, const Event& event);
  bool take(const SpaceReplica& space, const Delta& delta);
  bool is_exhausted() const { return bytes_ == 0; }
  // Before a transfer of so many bytes is received.
  bool may_fit(const SpaceReplica& space, std::size_t transfer_bytes);
  // A report makes the peer send again what was refused: false for most while that would not fit.
  bool may_report(const SpaceReplica& space, const Peer& peer);
  // The space has all that a peer has.
  void note_agreement(const SpaceReplica& space) { wanted_.erase(space.name); }
  const std::map<std::string, std::size_t>& wanted() const { return wanted_; }

 private:
  void on_close(const SpaceReplica& space) override { wanted_.erase(space.name); }

  static constexpr std::size_t unbounded = std::numeric_limits<std::size_t>::max();
  bool is_bounded(const SpaceReplica& space) const {
    return bytes_ != unbounded && !is_system_space(space.name);
  }
  bool fits(const SpaceReplica& space, std::size_t bytes);
  bool take(const SpaceReplica& space, std::size_t bytes);

  std::size_t bytes_ = unbounded;
  std::map<std::string, std::size_t> wanted_;  // by space: for what was refused last
};

}  // namespace rejoin::node
