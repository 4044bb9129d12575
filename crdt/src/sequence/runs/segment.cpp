#include "sequence/runs/segment.h"

#include <algorithm>

namespace rejoin {

bool SegmentSummary::has_write_beyond(const std::vector<Sequence>& clock) const {
  return std::ranges::any_of(writes, [&](const Writes& of) { return of.last > clock[of.replica]; });
}

bool SegmentSummary::has_element_within(const std::vector<Sequence>& clock) const {
  return std::ranges::any_of(elements, [&](const ElementRange& range) {
    return range.id.sequence <= clock[range.id.replica];
  });
}

bool SegmentSummary::has_living_element_within(const std::vector<Sequence>& clock) const {
  return std::ranges::any_of(writes, [&](const Writes& of) {
    return of.first_living != 0 && of.first_living <= clock[of.replica];
  });
}

}  // namespace rejoin
