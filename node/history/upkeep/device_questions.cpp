#include "history/upkeep/device_questions.h"

#include <algorithm>
#include <utility>

#include "rejoin/crdt/name_mark.h"

namespace rejoin::node::history {
namespace {

// Doubles with each question that gets no answer.
constexpr std::chrono::seconds first_retry_pause{10};
constexpr int doublings_max = 13;  // about a day
constexpr std::chrono::minutes slowest_answer{5};
constexpr std::size_t offered_bytes_max = 4U << 20;

std::vector<Gap> gaps_written_by(const std::string& device, const std::vector<Gap>& gaps) {
  std::vector<Gap> own;
  for (const Gap& gap : gaps) {
    if (has_name_mark(gap.writer, device)) own.push_back(gap);
  }
  return own;
}

}  // namespace

std::optional<DeviceQuestions::Question> DeviceQuestions::next(
    const HistorySources& sources, const std::vector<Archive::Hole>& holes, Micros now) {
  if (holes.empty()) {
    devices_.clear();
    return std::nullopt;
  }
  const auto is_gone = [&](ChunkId chunk) {
    return !std::ranges::binary_search(holes, chunk, {}, &Archive::Hole::chunk);
  };
  for (const std::string& name : sources.devices) {
    Device& device = devices_[name];
    if (now < device.not_before) continue;
    std::erase_if(device.declined, is_gone);
    for (const Archive::Hole& hole : holes) {
      if (device.declined.contains(hole.chunk)) continue;
      std::vector<Gap> own = gaps_written_by(name, hole.gaps);
      if (own.empty() || own.size() > transport::missing_writes_max) continue;
      if (first_offered(own)) {
        device.declined.insert(hole.chunk);
        continue;
      }
      device.asked_for = hole.chunk;
      if (++device.attempts == 1) device.first_asked_at = now;
      device.not_before = now + first_retry_pause * (1 << std::min(device.attempts, doublings_max));
      return Question{name, {hole.chunk, std::move(own)}};
    }
  }
  return std::nullopt;
}

bool DeviceQuestions::awaits_answer(const std::vector<Gap>& gaps, Micros now) const {
  return std::ranges::any_of(devices_, [&](const auto& entry) {
    return entry.second.attempts > 0 && now - entry.second.first_asked_at < slowest_answer &&
           !gaps_written_by(entry.first, gaps).empty();
  });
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
  if (!has_filled && !is_ambiguous) device.declined.insert(device.asked_for);
}

Status DeviceQuestions::offer(const std::string& device, const std::vector<EventPtr>& events) {
  for (const EventPtr& event : events) {
    if (has_name_mark(event->writer(), device)) continue;
    return make_error(ErrorCode::malformed,
                      "backfilled event " + event->id().to_string() + " is not this device's own");
  }
  for (const EventPtr& event : events) offered_[{event->writer(), event->first()}] = event;
  return {};
}

EventPtr DeviceQuestions::first_offered(const std::vector<Gap>& gaps) const {
  EventPtr first;
  for (const Gap& gap : gaps) {
    const auto found = offered_.find({gap.writer, gap.first});
    if (found != offered_.end() && (!first || found->second->time() < first->time())) {
      first = found->second;
    }
  }
  return first;
}

void DeviceQuestions::trim_offers(const std::vector<EventPtr>& placed) {
  for (const EventPtr& event : placed) offered_.erase({event->writer(), event->first()});
  std::size_t bytes = 0;
  std::erase_if(offered_, [&](const auto& entry) {
    bytes += sizeof(Event) + entry.second->encoded().size();
    return bytes > offered_bytes_max;
  });
}

}  // namespace rejoin::node::history
