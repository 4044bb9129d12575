#include "server/state/held_replies.h"

#include <span>
#include <utility>

#include "server/state/space_wait.h"

namespace rejoin::node {

void HeldReplies::hold(UnsyncedWrites unsynced, Reply reply, Send send) {
  constexpr std::chrono::milliseconds deadline_spread_max{10};
  const auto fits = [&](const UnsyncedWrites& earlier) {
    return earlier.space.name() == unsynced.space.name() &&
           std::chrono::abs(earlier.deadline - unsynced.deadline) <= deadline_spread_max;
  };
  if (!empty() && groups_.back().is_open && fits(groups_.back().unsynced)) {
    groups_.back().unsynced.writes.join(unsynced.writes);
  } else {
    groups_.push_back({std::move(unsynced)});
  }
  groups_.back().entries.push_back({std::move(reply), std::move(send)});
}

std::string& HeldReplies::output() {
  return empty() ? connection_.output() : groups_.back().entries.back().following;
}

Task<> HeldReplies::release_earlier() {
  if (empty()) return std::monostate();
  // A group that has been kept once is due, or reads behind it could keep it forever.
  const bool is_new = std::exchange(groups_.back().is_open, false);
  return release_groups(groups_.size() - (is_new ? 1 : 0));
}

Task<> HeldReplies::release_groups(std::size_t count) {
  co_await finish_turn(connection_);
  const std::function<bool()> is_closed = [this] { return connection_.is_closed(); };
  for (Group& group : std::span(groups_).first(count)) {
    const WaitCondition durable{WaitCondition::Kind::durable, std::move(group.unsynced.writes)};
    const Status outcome = co_await wait_on_loop(connection_, group.unsynced.space, durable,
                                                 group.unsynced.deadline, is_closed);
    for (Entry& entry : group.entries) {
      if (!outcome) entry.reply.fields["error"] = error_json(outcome.error());
      co_await entry.send(std::move(entry.reply));
      connection_.output() += entry.following;
    }
  }
  groups_.erase(groups_.begin(), groups_.begin() + static_cast<std::ptrdiff_t>(count));
  co_return {};
}

}  // namespace rejoin::node
