#include "history/upkeep/device_questions.h"

#include <algorithm>
#include <utility>

#include "rejoin/crdt/name_mark.h"

namespace rejoin::node::history {
namespace {

// Doubles with each question that gets no answer.
constexpr std::chrono::seconds first_retry_pause{10};
constexpr int doublings_max = 13;  // about a day

bool may_ask(const HistorySources& sources, const std::string& device, const Archive::Hole& hole) {
  const auto is_ours = [&](const Gap& gap) { return gap.writer == sources.own_id; };
  const auto is_its = [&](const Gap& gap) { return has_name_mark(gap.writer, device); };
  return hole.gaps.size() <= transport::missing_writes_max &&
         std::ranges::none_of(hole.gaps, is_ours) &&
         (sources.devices.size() <= DeviceQuestions::site_devices_max ||
          std::ranges::any_of(hole.gaps, is_its));
}

}  // namespace

std::optional<DeviceQuestions::Question> DeviceQuestions::next(
    const HistorySources& sources, const std::vector<Archive::Hole>& holes, Micros now) {
  if (holes.empty()) {
    devices_.clear();
    return std::nullopt;
  }
  for (const std::string& name : sources.devices) {
    Device& device = devices_[name];
    if (now < device.not_before) continue;
    auto hole = std::ranges::lower_bound(holes, device.first_hole, {}, &Archive::Hole::chunk);
    for (; hole != holes.end() && !may_ask(sources, name, *hole); ++hole) {
      device.first_hole = hole->chunk + 1;
    }
    if (hole == holes.end()) continue;
    device.asked_for = hole->chunk;
    device.not_before = now + first_retry_pause * (1 << std::min(++device.attempts, doublings_max));
    return Question{name, &*hole};
  }
  return std::nullopt;
}

std::optional<ChunkId> DeviceQuestions::unanswered(const std::string& device) const {
  const auto found = devices_.find(device);
  if (found == devices_.end() || found->second.attempts == 0) return std::nullopt;
  return found->second.asked_for;
}

void DeviceQuestions::note_answer(const std::string& name, bool has_filled, Micros now) {
  const auto found = devices_.find(name);
  if (found == devices_.end()) return;
  Device& device = found->second;
  // An empty answer does not name its question, and further answers may be on their way.
  const bool is_ambiguous = std::exchange(device.attempts, 0) > 1 && !has_filled;
  device.not_before = is_ambiguous ? now + first_retry_pause : now;
  if (!has_filled && !is_ambiguous) device.first_hole = device.asked_for + 1;
}

}  // namespace rejoin::node::history
