// What a device tells its hub about itself, in its introduction. It contains no free text, because
// the hub does not trust it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/clock.h"

namespace rejoin::node {

struct DeviceReport {
  struct Problem {
    enum class Kind : std::uint8_t {
      storage,       // writes to its disk fail
      clock,         // it doubts its wall clock
      memory,        // it has no room for the writes of `space`
      unreplicated,  // it has data in `space`, which the hub does not replicate for it
      attachments,   // it lacks content of `space` that it must fetch
      held,          // it holds values of the read-only `space` that a repair has replaced
      disk_space,    // its copy of `space` waits for free disk space
    };
    Kind kind = Kind::storage;
    std::string space = {};

    std::string describe() const;
    friend bool operator==(const Problem&, const Problem&) = default;
  };
  static constexpr std::size_t problems_max = 16;  // a report with so many may omit others

  std::uint64_t version = 0;      // grows with each change, within one process
  std::uint64_t permissions = 0;  // hash_of() those in the device's grant
  std::vector<Problem> problems;
  std::map<std::string, Clock> erased;          // DeviceRecord::Holdings::erased
  std::vector<std::uint64_t> attachments = {};  // DeviceRecord::Holdings::attachments

  // Omits the erasures that do not fit into a message.
  std::string encoded() const;
  static std::optional<DeviceReport> decode(std::string_view bytes);

  friend bool operator==(const DeviceReport&, const DeviceReport&) = default;
};

}  // namespace rejoin::node
