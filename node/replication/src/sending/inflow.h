// Long messages of one peer, put together from their pieces.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "rejoin/transport/message.h"
#include "sending/chunks.h"

namespace rejoin::node {

class Inflow {
 public:
  struct Taken {
    transport::PieceAck answer;
    std::optional<std::string> message;  // once all of it is here
  };
  // Of `bytes_max` in all, what has waited for longest makes room: it is sent again.
  Taken take(transport::Piece piece, std::size_t bytes_max, std::chrono::microseconds now);

  // Forgets messages of which nothing came since: their sender has given them up.
  void drop_older_than(std::chrono::microseconds when);

  std::size_t buffered() const;  // in proportion to what came

 private:
  void make_room(std::uint64_t message);

  std::map<std::uint64_t, IncomingTransfer> partial_;  // by number
  std::set<std::uint64_t> whole_;                      // the last ones that were complete
};

}  // namespace rejoin::node
