// The flow control of one link.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "common/context.h"
#include "sending/inflow.h"
#include "sending/outflow.h"
#include "sending/pace.h"

namespace rejoin::node {

struct Flow {
  // The events of a space are one stream, and its catch-up traffic is another.
  static Outflow::Stream events_of(SpaceId space) { return 2 * Outflow::Stream{space} + 1; }
  static Outflow::Stream bulk_of(SpaceId space) { return 2 * Outflow::Stream{space} + 2; }
  static constexpr Outflow::Stream attachments = UINT64_MAX;

  // An upper bound on the bytes around a chunk in its message.
  static std::uint64_t envelope_bytes(const CoreOptions& options, const std::string& space) {
    constexpr std::uint64_t fixed_bytes = 224;
    return fixed_bytes + options.cluster.size() + options.name.size() + space.size();
  }

  std::uint64_t chunk_bytes_max(std::uint64_t envelope) const {
    constexpr std::uint64_t on_thin_links = 2048;
    const auto payload = [&](std::uint64_t bytes) {
      return bytes > envelope ? bytes - envelope : 1;
    };
    return std::min(pace.is_bounded() ? payload(pace.burst()) : transport::chunk_bytes_max,
                    std::max(payload(out.whole_bytes_max()), on_thin_links));
  }

  // The time between anti-entropy rounds that limits them to an eighth of a congested link.
  Micros pause_between_rounds() const {
    constexpr std::uint64_t round_bytes = 600;
    constexpr std::uint64_t share = 8;
    return out.is_waiting() ? out.time_for(round_bytes * share) : Micros{0};
  }

  Outflow out;
  Inflow in;
  Pace pace;
  bool is_scheduled = false;        // the Sender will look for something to send
  bool has_skipped = false;         // events were left out because of a backlog
  std::size_t unqueued_chunks = 0;  // of attachments, in the outbox
};

}  // namespace rejoin::node
