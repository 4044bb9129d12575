#include "replica/progress.h"

#include <algorithm>
#include <cstddef>

namespace rejoin::node {

namespace {
constexpr std::size_t unknown_ids_max = 64;
constexpr std::size_t single_lookups_max = 8;  // of a longer clock, few entries are new
}  // namespace

Progress::State Progress::next(State state, Input input) {
  using enum State;
  // clang-format off
  static constexpr State table[][6] = {
      // from:            unknown      absent       opaque       needs_state  streaming    in_sync
      /* contact */        {unknown,     unknown,     opaque,      needs_state, streaming,   in_sync},
      /* absence */        {absent,      absent,      absent,      absent,      absent,      absent},
      /* opaque_report */  {opaque,      opaque,      opaque,      opaque,      opaque,      opaque},
      /* partial_report */ {needs_state, needs_state, needs_state, needs_state, needs_state, needs_state},
      /* report */         {streaming,   streaming,   streaming,   streaming,   streaming,   in_sync},
      /* agreement */      {in_sync,     in_sync,     in_sync,     in_sync,     in_sync,     in_sync},
      /* change */         {unknown,     absent,      opaque,      needs_state, streaming,   streaming},
      /* retirement */     {unknown,     absent,      opaque,      needs_state, needs_state, needs_state},
  };
  // clang-format on
  return table[static_cast<std::size_t>(input)][static_cast<std::size_t>(state)];
}

void Progress::absorb(KeptClock& known, const Clock& reported, const Document& ours) {
  if (Clock* own = known.own()) return absorb(*own, reported, ours);
  const auto is_listed = [&](const auto& entry) { return known.get(entry.first) > 0; };
  const Clock news = known.lacks_of(reported);
  if (!std::ranges::all_of(news, is_listed)) {
    return known.change([&](Clock& clock) { absorb(clock, news, ours); });
  }
  for (const auto& [replica, sequence] : news) {
    if (ours.retired().get(replica) == 0) known.advance({replica, sequence});
  }
}

void Progress::absorb(Clock& known, const Clock& reported, const Document& ours) {
  const bool is_long = reported.size() > single_lookups_max;
  const Clock news = is_long ? reported.beyond(known) : Clock();
  for (const auto& [replica, sequence] : is_long ? news : reported) {
    if (ours.retired().get(replica) != 0) continue;
    if (known.size() >= ours.clock().size() + unknown_ids_max && known.get(replica) == 0 &&
        ours.clock().get(replica) == 0) {
      continue;
    }
    known.advance(Dot{replica, sequence});
  }
}

void Progress::learn_durable(const Clock& reported, const Document& ours) {
  if (applied_.includes(reported)) return absorb(durable_, reported, ours);
  Clock listed;  // `applied_` had no room for the others
  for (const auto& [replica, sequence] : reported) {
    if (applied_.get(replica) != 0) listed.set(replica, sequence);
  }
  absorb(durable_, listed, ours);
}

void Progress::note_restored(const Dot& last) {
  if (state_ < State::streaming) return;
  applied_.advance(last);
  durable_.advance(last);
}

bool Progress::must_take_over(const Document& ours) {
  if (!takeover_.empty() && applied_.includes(takeover_)) takeover_ = Clock{};
  return !takeover_.empty() || may_lack_retired(ours);
}

}  // namespace rejoin::node
