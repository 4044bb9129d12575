// Tracks the clocks from which this node has counted TTLs before it could verify them, and by how
// much each has turned out to be behind (docs/internals/clocks.md#provisional-ttls).
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "time/trusted_time.h"

namespace rejoin::node {

class ProvisionalClocks {
 public:
  ProvisionalClocks(const CoreOptions& options, Now now);

  // `origin` is the clock from which TTLs count now. Returns whether the record has changed.
  bool advance(Now now, ClockBase origin, bool is_provisional);

  // ---- As of the last advance() ----

  std::uint32_t current_id() const { return current_id_; }  // 0 unless TTLs are provisional
  // Null if there are none. The pointer changes whenever they do.
  const std::shared_ptr<const TtlCorrections>& corrections() const { return corrections_; }
  void add_to(ClockRecord& record) const;

 private:
  void revise(Now now, bool is_provisional);
  std::uint32_t find_or_add_current(Now now);
  void publish_corrections();

  std::string node_;
  std::int64_t monotonic_;
  ClockBase origin_;
  bool stops_when_off_ = true;
  bool is_revised_ = false;
  std::vector<ProvisionalClock> clocks_;  // the oldest first; `millis` is a ClockBase here
  std::uint32_t current_id_ = 0;
  std::shared_ptr<const TtlCorrections> corrections_;
};

}  // namespace rejoin::node
