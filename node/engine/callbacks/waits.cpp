#include "engine/callbacks/waits.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace rejoin::node {
namespace {

std::string joined(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ", ") + name;
  return text;
}

std::string writes(std::uint64_t count) {
  return std::to_string(count) + (count == 1 ? " write" : " writes");
}

std::string missing_writes(const Clock& wanted, const Clock& shown) {
  std::string text;
  std::size_t named = 0;
  for (const auto& [replica, sequence] : wanted) {
    const Sequence here = shown.get(replica);
    if (here >= sequence) continue;
    if (++named > 5) return text + " and more";
    text += (text.empty() ? "" : ", ") + writes(sequence - here) + " of " + replica.short_name();
  }
  return text;
}

std::string silence(const PeerStatus& peer) {
  return peer.name + " (" + std::to_string(peer.silent_millis) + " ms)";
}

}  // namespace

bool holds(const Core& core, const std::string& space, const WaitCondition& goal) {
  switch (goal.kind) {
    case WaitCondition::Kind::applied:
      return core.shows(space, goal.clock);
    case WaitCondition::Kind::durable:
      return core.durable_here(space, goal.clock);
    case WaitCondition::Kind::on_peers:
      return goal.clock.empty() || core.durable_at(space, goal.clock).size() >= goal.count;
    case WaitCondition::Kind::on_peer:
      return goal.clock.empty() ||
             std::ranges::count(core.durable_at(space, goal.clock), goal.peer) > 0;
    case WaitCondition::Kind::durable_beyond:
      return std::ranges::any_of(core.document(space).clock_with_retired(), [&](const auto& entry) {
        const Sequence known = goal.clock.get(entry.first);
        return known < entry.second && core.durable_here(space, Dot{entry.first, known + 1});
      });
  }
  return false;
}

std::string why_rights_wait(const SpaceStatus& status) {
  std::string silent;
  for (const PeerStatus& peer : status.peers) {
    if (!peer.alive) silent += (silent.empty() ? "; unreachable: " : ", ") + silence(peer);
  }
  return "this node restarted, and not every member has confirmed yet that it can keep its "
         "replica id, which it needs to use its escrow rights" +
         silent;
}

std::string how_far(const Core& core, const std::string& space, const WaitCondition& goal, Now now,
                    const std::string& storage_error) {
  const SpaceStatus status = core.status(space, now);
  if (goal.kind == WaitCondition::Kind::applied) {
    return "still missing: " + missing_writes(goal.clock, status.clock);
  }
  if (goal.kind == WaitCondition::Kind::durable_beyond) return "no further write is durable here";
  std::string text;
  if (core.durable_here(space, goal.clock)) {
    text = "durable here";
  } else if (!storage_error.empty()) {
    text = "in memory only: writes to the store are failing (" + storage_error + ")";
  } else {
    text = "not durable here yet";
  }
  if (goal.kind == WaitCondition::Kind::durable) return text;

  const std::vector<std::string> holders = core.durable_at(space, goal.clock);
  std::vector<std::string> silent;
  for (const PeerStatus& peer : status.peers) {
    const bool holds = std::find(holders.begin(), holders.end(), peer.name) != holders.end();
    if (!peer.alive && !holds) silent.push_back(peer.name);
  }
  if (goal.kind == WaitCondition::Kind::on_peers) {
    text += " and on " + std::to_string(holders.size()) + " of " + std::to_string(goal.count) +
            (goal.count == 1 ? " peer" : " peers");
    if (!holders.empty()) text += ": " + joined(holders);
    if (!silent.empty()) text += "; unreachable: " + joined(silent);
    return text;
  }
  const auto peer = std::find_if(status.peers.begin(), status.peers.end(),
                                 [&](const PeerStatus& p) { return p.name == goal.peer; });
  if (peer == status.peers.end()) return text + "; " + goal.peer + " is not a peer of this node";
  text += ", not known to be on " + peer->name;
  if (!peer->alive) text += "; unreachable: " + silence(*peer);
  return text;
}

std::uint64_t Waits::add(const Core& core, const std::string& space, Test test, Done done) {
  const bool is_awake = core.is_awake(space);
  const bool is_over =
      (is_awake ? core.take_or_defer(space) : !core.has_space(space)) && test(core);
  const std::lock_guard guard(mutex_);
  ++last_id_;
  if (is_over || closed_ || !is_awake) {
    done(is_over);
  } else {
    waiters_[space].emplace(last_id_, Waiter{std::move(test), std::move(done), core.pin(space)});
  }
  return last_id_;
}

void Waits::check(const Core& core, const std::string& space) {
  const std::lock_guard guard(mutex_);
  const auto found = waiters_.find(space);
  if (found == waiters_.end()) return;
  std::vector<std::pair<std::uint64_t, bool>> over;
  for (const auto& [id, waiter] : found->second) {
    const bool holds = waiter.test(core);
    if (holds || !core.is_awake(space)) over.emplace_back(id, holds);
  }
  for (const auto& [id, holds] : over) finish(space, id, holds);
}

void Waits::finish(const std::string& space, std::uint64_t id, bool holds) {
  if (const auto waiter = waiters_.at(space).extract(id)) waiter.mapped().done(holds);
}

void Waits::forget(const std::string& space) {
  const std::lock_guard guard(mutex_);
  if (const auto found = waiters_.find(space); found != waiters_.end() && found->second.empty())
    waiters_.erase(found);
}

void Waits::remove(const std::string& space, std::uint64_t id) {
  std::map<std::uint64_t, Waiter>::node_type removed;  // destroyed after the lock is released
  const std::lock_guard guard(mutex_);
  if (const auto found = waiters_.find(space); found != waiters_.end()) {
    removed = found->second.extract(id);
  }
}

void Waits::close() {
  const std::lock_guard guard(mutex_);
  closed_ = true;
  for (const auto& [space, waiters] : waiters_) {
    while (!waiters.empty()) finish(space, waiters.begin()->first, false);
  }
}

}  // namespace rejoin::node
