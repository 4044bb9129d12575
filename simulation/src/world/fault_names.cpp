// What faults are called in scenarios, traces and reports.
#include "rejoin/simulation/scenario.h"

namespace rejoin::simulation {

std::string_view to_string(Absence absence) {
  switch (absence) {
    case Absence::down:
      return "down";
    case Absence::cut:
      return "cut";
    case Absence::slow:
      return "slow";
  }
  return "unknown";
}

std::string_view to_string(FaultKind kind) {
  switch (kind) {
    case FaultKind::partition:
      return "partition";
    case FaultKind::one_way:
      return "one_way";
    case FaultKind::crash:
      return "crash";
    case FaultKind::disk_loss:
      return "disk_loss";
    case FaultKind::pause:
      return "pause";
    case FaultKind::clock_jump:
      return "clock_jump";
    case FaultKind::disk_failure:
      return "disk_failure";
    case FaultKind::link_cut:
      return "link_cut";
    case FaultKind::flapping:
      return "flapping";
    case FaultKind::slow:
      return "slow";
    case FaultKind::bit_flip:
      return "bit_flip";
    case FaultKind::read_error:
      return "read_error";
    case FaultKind::slow_sync:
      return "slow_sync";
    case FaultKind::lying_sync:
      return "lying_sync";
    case FaultKind::slow_drip:
      return "slow_drip";
    case FaultKind::other_version:
      return "other_version";
    case FaultKind::priority_schedule:
      return "priority_schedule";
    case FaultKind::disk_copy:
      return "disk_copy";
    case FaultKind::clone:
      return "clone";
    case FaultKind::rollback:
      return "rollback";
    case FaultKind::impostor:
      return "impostor";
    case FaultKind::memory_pressure:
      return "memory_pressure";
    case FaultKind::client_cut:
      return "client_cut";
    case FaultKind::lost_replies:
      return "lost_replies";
  }
  return "unknown";
}

}  // namespace rejoin::simulation
