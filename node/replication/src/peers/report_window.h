// Paces the requests for clock reports when many spaces differ from a peer's.
//
// One request per space at once would overflow the transport's queue, so only a window of them is
// unanswered at a time. Losing an entry is harmless: the next anti-entropy round adds it again.
#pragma once

#include <algorithm>
#include <set>
#include <vector>

#include "common/context.h"

namespace rejoin::node {

struct ReportWindow {
  // Served round-robin, so that spaces that differ in every round do not starve the others.
  struct Queue {
    std::set<SpaceId> spaces;
    SpaceId cursor = 0;

    SpaceId pop() {
      const auto next = spaces.upper_bound(cursor);
      return cursor = spaces.extract(next == spaces.end() ? spaces.begin() : next).value();
    }
  };
  struct Request {
    SpaceId space = 0;
    Micros sent_at{0};
  };

  // Forgets the requests that were sent until `lost_until`.
  std::size_t count_unanswered(Micros lost_until) {
    unanswered.erase(unanswered.begin(),
                     std::ranges::upper_bound(unanswered, lost_until, {}, &Request::sent_at));
    return unanswered.size();
  }

  void note_report(SpaceId space, bool is_answer) {
    blocked.spaces.erase(space);
    if (!is_answer) return;
    // Answers arrive in order, so the earlier requests were lost or will not be answered.
    const auto answered = std::ranges::find(unanswered, space, &Request::space);
    if (answered != unanswered.end()) unanswered.erase(unanswered.begin(), answered + 1);
  }

  void remove(SpaceId space) {
    differing.spaces.erase(space);
    blocked.spaces.erase(space);
  }

  Queue differing;
  // These wait for a transfer slot. By then, the peer may have the data from another node.
  Queue blocked;
  std::vector<Request> unanswered;  // oldest first
};

}  // namespace rejoin::node
