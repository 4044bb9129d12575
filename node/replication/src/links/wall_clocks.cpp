#include "links/wall_clocks.h"

#include <algorithm>
#include <cstdlib>
#include <tuple>
#include <utility>

#include "rejoin/node/time_text.h"
#include "replica/expired_entries.h"
#include "time/span_text.h"
#include "time/trusted_time.h"

namespace rejoin::node {

namespace {

constexpr Micros clock_question_interval = std::chrono::seconds(1);
constexpr Micros repair_told_for = std::chrono::hours(1);
constexpr std::size_t right_clocks_named_max = 3;

std::string names_of_right(const std::vector<const ShownClock*>& right) {
  std::string text = right.size() == 1 ? "that of " : "those of ";
  for (std::size_t i = 0; i < right.size() && i < right_clocks_named_max; ++i) {
    text += (i == 0 ? "" : ", ") + right[i]->node;
  }
  return text + (right.size() > right_clocks_named_max ? " and others" : "");
}

}  // namespace

std::vector<ClockFlaw> judge(std::vector<ShownClock> clocks, std::chrono::milliseconds apart_max) {
  std::ranges::sort(clocks, {}, [](const ShownClock& c) { return std::tie(c.base, c.node); });
  const auto agree = [&](const ShownClock& a, const ShownClock& b) {
    return std::abs(a.base - b.base) <= apart_max.count();
  };
  const ShownClock& middle = clocks[(clocks.size() - 1) / 2];
  const auto same = std::ranges::count_if(clocks, [&](const auto& c) { return agree(middle, c); });
  const bool is_known = 2 * same > std::ssize(clocks);
  const ShownClock& right = is_known ? middle : clocks.front();
  std::vector<const ShownClock*> all_right;
  for (const ShownClock& shown : clocks) {
    if (agree(right, shown)) all_right.push_back(&shown);
  }
  std::ranges::sort(all_right, {}, &ShownClock::node);
  std::vector<ClockFlaw> flaws;
  for (const ShownClock& shown : clocks) {
    if (agree(right, shown)) continue;
    const std::int64_t ahead = shown.base - right.base;
    flaws.push_back({shown.node,
                     "the clock of " + shown.node + " is " + span_text(ahead) +
                         (ahead > 0 ? " ahead of " : " behind ") + names_of_right(all_right) +
                         (is_known ? "" : "; one of the two is wrong"),
                     is_known});
  }
  return flaws;
}

bool WallClocks::shows_same(std::int64_t base) const {
  return std::abs(base - base_of(context().now)) <= options().clock_ahead_max.count();
}

std::vector<ClockFlaw> WallClocks::wrong(Now at) const {
  std::vector<ShownClock> clocks{{options().name, base_of(at)}};
  for (const Peer& peer : uses_.peers.all()) {
    if (peer.alive && peer.clock.base) clocks.push_back({peer.name, *peer.clock.base});
  }
  // Clocks that were never set have no vote, however many of them agree.
  const auto is_unset = [&](const ShownClock& shown) {
    return shown.base < base_of({at.monotonic, set_clock_millis_min});
  };
  std::vector<ShownClock> set = clocks;
  std::erase_if(set, is_unset);
  if (set.empty()) return judge(std::move(clocks), options().clock_ahead_max);
  std::vector<ClockFlaw> flaws = judge(std::move(set), options().clock_ahead_max);
  for (const ShownClock& shown : clocks) {
    if (!is_unset(shown)) continue;
    flaws.push_back({shown.node, "the clock of " + shown.node + " has not been set", true});
  }
  return flaws;
}

// Emits a notice for each clock that has become wrong, or correct again.
void WallClocks::judge_all() {
  const std::vector<ClockFlaw> flaws = wrong(context().now);
  const auto is_wrong = [&](const std::string& node) {
    return std::ranges::find(flaws, node, &ClockFlaw::node) != flaws.end();
  };
  const auto is_heard = [&](const std::string& node) {
    const Peer* peer = uses_.peers.find(node);
    return node == options().name || (peer && peer->alive);
  };
  for (const ClockFlaw& flaw : flaws) {
    Told& told = told_.try_emplace(flaw.node, Told{Micros{0}, ""}).first->second;
    if (told.right_since != never) tell(flaw.node, false, flaw.what);
    told.is_certain = flaw.is_certain;
  }
  for (auto told = told_.begin(); told != told_.end();) {
    const auto& [node, known] = *told;
    if (is_wrong(node) || known.right_since != never || !is_heard(node)) {
      ++told;
    } else if (!known.is_certain && !flaws.empty()) {
      told = told_.erase(told);  // the suspicion was wrong, so there is no repair to report
    } else {
      tell(node, true, "the clock of " + node + " agrees with the others");
      ++told;
    }
  }
  const bool agrees =
      !is_wrong(options().name) && std::ranges::any_of(uses_.peers.all(), [&](const Peer& peer) {
        const auto& base = peer.clock.base;
        return peer.alive && base && shows_same(*base);
      });
  if (agrees) confirm();
}

void WallClocks::tell(const std::string& node, bool is_right, const std::string& what) {
  Told& told = told_[node];
  told.right_since = is_right ? now() : never;
  told.what = is_right ? what + " again, since " + time_text(context().now.wall_millis) : "";
  notice(is_right ? Notice::Kind::clock_right : Notice::Kind::clock_ahead, "",
         node == options().name ? "" : node, what + (is_right ? " again" : ""));
}

void WallClocks::confirm() {
  if (context().now.wall_millis < set_clock_millis_min) return;
  // Two tolerated skews can add up: a timestamp adopted from a peer that is ahead, and a step back
  // of this node's clock. Only a larger lead proves that this node's clock was too far ahead.
  const auto tolerated = 2 * static_cast<std::uint64_t>(options().clock_ahead_max.count());
  if (context().clock.last().millis() <= context().now.wall_millis + tolerated) return;
  // The commits in leases must not raise the time again afterwards.
  for (const auto& space : uses_.catalog.all()) space->replica.wait_for_users();
  if (!context().clock.confirm(context().now.wall_millis)) return;
  // The next start must not continue from the stored times either.
  uses_.driver.run_all([](Step& step) { step.checkpoint(); });
  uses_.dormant.request_batch();
  if (told_.contains(options().name)) return;
  tell(options().name, true, "the clock of " + options().name + " was ahead and is correct");
}

void WallClocks::compare_with_events(const Replica& space) {
  HybridTime latest;
  const RecentEvents& recent = space.recent;
  for (std::uint64_t number = recent.begin_number(); number < recent.end_number(); ++number) {
    const EventPtr& event = recent.entry(number).event;
    if (event && !event->writer().is_kin_of(space.document().self())) {
      latest = std::max(latest, event->time());
    }
  }
  if (!shows_same(base_of({now(), latest.millis()}))) return;
  // A clock that was set back can match an old event, so the clocks of connected peers prevail.
  const auto may_be_ours = [&](const ClockFlaw& flaw) {
    return flaw.node == options().name || !flaw.is_certain;
  };
  if (std::ranges::none_of(wrong(context().now), may_be_ours)) confirm();
}

// ---- Samples ----

void WallClocks::note(const Peer& peer, std::uint64_t wall_millis, bool asked) {
  Peer::WallClock& state = uses_.peers.edit(peer).clock;
  if (wall_millis == 0) return;
  state.base = base_of({now(), wall_millis});
  if (asked) state.answered = state.base;
  // A sample that disagrees may only have been delayed, so a challenge requests a fresh one. A
  // challenge carries a sample too, so two nodes that always asked back would never stop.
  const bool is_known = state.answered && std::abs(*state.base - *state.answered) <=
                                              options().clock_ahead_max.count();
  const bool may_be_late = !is_known && !shows_same(*state.base);
  if (may_be_late && limit("clock " + peer.name, clock_question_interval)) {
    uses_.hellos.challenge(peer);
  }
  judge_all();
}

void WallClocks::watch_own() {
  if (std::exchange(context().has_new_ttl_corrections, false)) {
    uses_.driver.run_all([](Step& step) {
      if (step.replica.expiry.is_active) expired_entries::visit(step);
    });
  }
  const std::int64_t base = base_of(context().now);
  if (!own_told_) own_told_ = base;
  if (std::abs(base - *own_told_) <= options().clock_ahead_max.count() / 4) return;
  own_told_ = base;
  if (options().badge) uses_.hellos.introduce_again();
  judge_all();
  for (const auto& space : uses_.catalog.all()) compare_with_events(space->replica);
}

std::vector<std::string> WallClocks::repaired(Now at) const {
  std::vector<std::string> texts;
  for (const auto& [node, told] : told_) {
    if (told.right_since == never || at.monotonic - told.right_since > repair_told_for) continue;
    texts.push_back(told.what);
  }
  return texts;
}

}  // namespace rejoin::node
