// One read or transaction's hold on a lent space.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/shared_core.h"

namespace rejoin::node {

class SpaceUse {
 public:
  enum class Mode : std::uint8_t { shared, exclusive };
  // When the commits reach the core.
  enum class Submit : std::uint8_t { at_flush, now, soon };

  // Fails only within NoDiskWaits, if it would wait for a thread that may be reading the disk.
  SpaceUse(SharedCore& core, SpaceTable::Entry space, Mode mode);
  // Passes on what has changed, and does the work that the core has deferred meanwhile.
  ~SpaceUse();
  SpaceUse(const SpaceUse&) = delete;
  SpaceUse& operator=(const SpaceUse&) = delete;

  explicit operator bool() const { return has_entered_; }
  Lease& lease() const { return space_->lease(); }
  void submit(Submit when) { submit_ = when; }
  // Leaves the space to the core, before another caller gets a turn. The caller must publish.
  SharedCore::Mover hand_to_core();

 private:
  std::uint64_t loads() const;

  SharedCore& core_;
  const SpaceTable::Entry space_;
  const Mode mode_;
  bool has_turn_ = false;
  bool has_entered_ = false;
  std::uint64_t loads_before_ = 0;
  Submit submit_ = Submit::at_flush;
};

}  // namespace rejoin::node
