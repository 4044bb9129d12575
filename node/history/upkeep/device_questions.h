// Decides which device is asked for which hole of one space's history.
//
// A device may pay for its traffic, and often keeps no history. Unlike a member, it is therefore
// asked for a hole only until it has answered once that it cannot fill it.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "history/archive/archive.h"
#include "rejoin/node/core.h"

namespace rejoin::node::history {

class DeviceQuestions {
 public:
  using Micros = std::chrono::microseconds;

  // If more devices write the space, each is asked only for holes that include its own writes.
  static constexpr std::size_t site_devices_max = 32;

  struct Question {
    std::string device;
    const Archive::Hole* hole = nullptr;  // one of `holes`
  };
  // The caller must send the question.
  std::optional<Question> next(const HistorySources& sources,
                               const std::vector<Archive::Hole>& holes, Micros now);
  // The hole of the device's open question. On a slow link, the answer can take minutes.
  std::optional<ChunkId> unanswered(const std::string& device) const;
  void note_answer(const std::string& device, bool has_filled, Micros now);

  bool empty() const { return devices_.empty(); }

 private:
  struct Device {
    ChunkId first_hole = 0;  // it cannot fill the holes before this one
    ChunkId asked_for = 0;
    int attempts = 0;  // since its last answer
    Micros not_before{0};
  };
  std::map<std::string, Device> devices_;
};

}  // namespace rejoin::node::history
