#include "world/step_limit.h"

#include <algorithm>

#include "wording/amounts.h"

namespace rejoin::simulation {

// On each link an exchange is a timer, a message and its answer; a commit is a message, a durable
// write, an acknowledgement and their timers.
std::uint64_t StepLimit::explained(Duration now, std::uint64_t client_steps) const {
  const Duration interval = std::max<Duration>(exchange_interval_, std::chrono::milliseconds(1));
  return (links_ + 1) * (3 * static_cast<std::uint64_t>(now / interval + 1) + 6 * client_steps);
}

std::string StepLimit::why(const Cluster& cluster, std::uint64_t steps,
                           std::uint64_t client_steps) const {
  std::uint64_t all = 0, idle = 0;
  std::pair<std::uint64_t, std::string> most{0, "none"};
  for (const auto& [kind, times] : cluster.messages_sent()) {
    all += times;
    if (kind == "summary" || kind == "hello") idle += times;
    most = std::max(most, {times, kind});
  }
  const auto share_of = [&](std::uint64_t some) {
    return share_text(all == 0 ? 0 : static_cast<double>(some) / static_cast<double>(all));
  };
  const std::uint64_t expected = explained(cluster.now(), client_steps);
  const std::string text = "more than " + std::to_string(steps - 1) +
                           (stated_ > 0 ? " steps (steps_max): " : " steps: ");
  if (steps <= expected) {
    return text + "commits and keepalive traffic (" + share_of(idle) +
           " of the messages) account for them, so this is not a message storm; remove steps_max";
  }
  return text + "the nodes do not become quiescent: a message storm, in which " +
         share_of(most.first) + " of the messages are of kind " + most.second +
         "; commits and keepalive traffic account for " + std::to_string(expected) + " steps";
}

}  // namespace rejoin::simulation
