#include "history/upkeep/window.h"

#include <algorithm>

namespace rejoin::node::history {
namespace {

using Micros = Window::Micros;
using std::chrono::milliseconds;
using std::chrono::seconds;

// A window that is bounded by bytes may fill at any time.
constexpr Micros look_for_bytes = seconds(1);
constexpr Micros look_for_age_least = milliseconds(10);
constexpr Micros look_for_age_most = seconds(30);
constexpr int looks_a_window = 64;
// A checkpoint that was asked for comes with the next batch.
constexpr Micros ask_again_after = seconds(10);

Micros pause(const HistoryPolicy& policy) {
  Micros pause = look_for_age_most;
  if (policy.age.count() > 0) {
    pause = std::clamp<Micros>(policy.age / looks_a_window, look_for_age_least, look_for_age_most);
  }
  return policy.bytes > 0 ? std::min(pause, look_for_bytes) : pause;
}

}  // namespace

Result<Archive::Checkpoint> Window::work(Micros now, HybridTime wall, HybridTime trusted) {
  due_ = now;
  auto more = archive_.move_window(space_, trusted);
  if (!more.ok()) return std::move(more).error();
  if (*more) return Archive::Checkpoint::none;
  const HistoryPolicy policy = archive_.policy(space_);
  due_ = policy.is_window() ? now + pause(policy) : Micros::max();
  const Archive::Checkpoint wanted = archive_.wanted_checkpoint(space_, wall);
  const bool was_asked = asked_at_ >= Micros{0} && now - asked_at_ < ask_again_after;
  if (wanted == Archive::Checkpoint::none || (was_asked && wanted == Archive::Checkpoint::whole)) {
    return Archive::Checkpoint::none;
  }
  asked_at_ = now;
  return wanted;
}

}  // namespace rejoin::node::history
