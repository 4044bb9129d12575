// Reassembles the split messages of one peer from their pieces.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "sending/chunks.h"
#include "wire/message.h"

namespace rejoin::node {

class Inflow {
 public:
  struct Taken {
    transport::PieceAck answer;
    std::optional<std::string> message;  // set by the piece that completes it
  };
  // If partial messages exceed `bytes_max` in total, evicts the other one that has made no progress
  // for longest. Its sender retransmits it.
  Taken take(transport::Piece piece, std::size_t bytes_max, std::chrono::microseconds now);

  // Drops the partial messages without progress after `when`, which their sender has abandoned.
  void drop_older_than(std::chrono::microseconds when);

  std::size_t buffered() const;  // counts received bytes, not announced lengths

 private:
  void evict_stalest_except(std::uint64_t message);

  std::map<std::uint64_t, IncomingTransfer> partial_;  // by number
  std::set<std::uint64_t> completed_;                  // recent numbers, to ignore duplicates
};

}  // namespace rejoin::node
