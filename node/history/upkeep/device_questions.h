// Decides which device is asked for which hole of one space's history, and keeps the answers that
// cannot be placed yet.
//
// A device is asked, and believed, only about its own writes: those under a replica id that has the
// mark of its name. It may pay for its traffic, and often keeps no history. Unlike a member, it is
// therefore asked for a hole only until it has answered once that it cannot fill it.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/core.h"
#include "history/archive/archive.h"

namespace rejoin::node::history {

class DeviceQuestions {
 public:
  using Micros = std::chrono::microseconds;

  struct Question {
    std::string device;
    Archive::Hole hole;  // only the device's own gaps
  };
  // The caller must send the question.
  std::optional<Question> next(const HistorySources& sources,
                               const std::vector<Archive::Hole>& holes, Micros now);
  // The hole of the device's open question. On a slow link, the answer can take minutes.
  std::optional<ChunkId> unanswered(const std::string& device) const;
  // Whether a device may still answer a question about one of these writers.
  bool awaits_answer(const std::vector<Gap>& gaps, Micros now) const;
  void note_answer(const std::string& device, bool has_filled, Micros now);

  // ---- Events that wait for those of other writers ----
  // `malformed`, and nothing is kept, if one of them is not the device's own.
  Status offer(const std::string& device, const std::vector<EventPtr>& events);
  const std::map<Dot, EventPtr>& offered() const { return offered_; }  // by their first dot
  EventPtr first_offered(const std::vector<Gap>& gaps) const;  // the earliest that begins a gap
  // Forgets those that are placed, and then any beyond the memory limit.
  void trim_offers(const std::vector<EventPtr>& placed);
  void clear_offers() { offered_.clear(); }

  bool empty() const { return devices_.empty(); }

 private:
  struct Device {
    std::set<ChunkId> declined;  // a hole gets another number when it is partly filled
    ChunkId asked_for = 0;
    int attempts = 0;  // since its last answer
    Micros first_asked_at{0};
    Micros not_before{0};
  };
  std::map<std::string, Device> devices_;
  std::map<Dot, EventPtr> offered_;
};

}  // namespace rejoin::node::history
