// The memory that is left for what peers send (Core::set_room).
//
// A refused write is not acknowledged, so it stays at the peer. System spaces always fit, because
// they carry revocations.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "rejoin/crdt/delta.h"
#include "rejoin/crdt/event.h"

namespace rejoin::node {

class Room {
 public:
  void set(std::size_t bytes) { bytes_ = bytes; }
  bool is_exhausted() const { return bytes_ == 0; }

  // These return whether it fits, and then deduct it.
  bool take(const std::string& space, const Event& event);
  bool take(const std::string& space, const Delta& delta);
  // Whether a transfer of this size is worth receiving.
  bool may_fit(const std::string& space, std::size_t transfer_bytes);

  // Whether the space's last refused write would be refused again.
  bool is_short(const std::string& space) const;
  void forget(const std::string& space) { wanted_.erase(space); }
  const std::map<std::string, std::size_t>& wanted() const { return wanted_; }

 private:
  bool is_bounded(const std::string& space) const;
  bool fits(const std::string& space, std::size_t bytes);
  bool take(const std::string& space, std::size_t bytes);

  std::size_t bytes_ = SIZE_MAX;
  std::map<std::string, std::size_t> wanted_;  // the size of each space's last refused write
};

}  // namespace rejoin::node
