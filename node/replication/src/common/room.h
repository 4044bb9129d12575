// The memory budget for writes that arrive from peers (Core::set_room).
//
// A refused write is not acknowledged, so the peer keeps it. System spaces are exempt, because they
// carry revocations.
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

  // Deducts the write's estimated memory and returns true, or returns false if it does not fit.
  bool take(const std::string& space, const Event& event);
  bool take(const std::string& space, const Delta& delta);
  // Whether a transfer of this size could fit once it is complete. Deducts nothing.
  bool may_fit(const std::string& space, std::size_t transfer_bytes);

  // Whether the space's last refused write would be refused again.
  bool is_short(const std::string& space) const;
  void forget(const std::string& space) { refused_.erase(space); }
  const std::map<std::string, std::size_t>& wanted() const { return refused_; }

 private:
  bool is_bounded(const std::string& space) const;
  bool fits(const std::string& space, std::size_t bytes);
  bool take(const std::string& space, std::size_t bytes);

  std::size_t bytes_ = SIZE_MAX;
  std::map<std::string, std::size_t> refused_;  // the size of each space's last refused write
};

}  // namespace rejoin::node
