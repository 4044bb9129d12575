// Transfers a byte string in chunks, over messages that may be lost, duplicated or reordered.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "common/micros.h"

namespace rejoin::node {

struct ChunkRange {
  std::uint64_t offset = 0;
  std::uint64_t size = 0;
};

// The sending side: a sliding window with cumulative acknowledgements. As in TCP, three duplicate
// acknowledgements retransmit one chunk, and a timeout retransmits all. The window only bounds the
// receiver's reorder buffer; congestion control is the link's job (outflow.h).
class ChunkSender {
 public:
  ChunkSender(std::string bytes, std::size_t chunk_bytes, std::size_t chunk_window, Micros now)
      : bytes_(std::move(bytes)),
        chunk_bytes_(chunk_bytes),
        window_(chunk_bytes * chunk_window),
        progress_at_(now) {}

  const std::string& bytes() const { return bytes_; }
  // The next chunk, of at most `bytes_max`. Unset while the window is full.
  std::optional<ChunkRange> next(std::uint64_t bytes_max) const;
  void sent(const ChunkRange& chunk, Micros now);
  // Returns a round-trip time, unless the acknowledged chunk was retransmitted.
  std::optional<Micros> acknowledged(std::uint64_t received, Micros now);
  // After a timeout: continues from the last acknowledged byte.
  void rewind();
  // The receiver is reachable again, so the chunks in flight time out at once.
  void resume() { sent_at_ = Micros::min() / 2; }

  int timeouts() const { return timeouts_; }  // since the last progress
  bool done() const { return acked_ >= bytes_.size(); }
  bool is_in_flight() const { return !in_flight_.empty(); }
  Micros sent_at() const { return sent_at_; }
  Micros progress_at() const { return progress_at_; }

 private:
  struct InFlight {
    ChunkRange chunk;
    Micros at;
    bool is_retransmitted = false;
  };

  std::string bytes_;
  std::size_t chunk_bytes_;
  std::size_t window_;
  std::uint64_t acked_ = 0;
  std::uint64_t ever_sent_to_ = 0;
  std::deque<InFlight> in_flight_;  // consecutive, from acked_ on
  bool first_is_lost_ = false;      // and has not been retransmitted yet
  int duplicate_acks_ = 0;
  int timeouts_ = 0;
  Micros sent_at_{0};
  Micros progress_at_;
};

// The receiving side. Its memory depends on the bytes that arrived, never on the announced total.
class IncomingTransfer {
 public:
  IncomingTransfer(std::uint64_t id_in, std::uint64_t total_in, Micros now)
      : id(id_in), total(total_in), started_at(now), progress_at_(now) {}

  const std::uint64_t id;
  const std::uint64_t total;
  const Micros started_at;

  // The chunk must lie within `total`. Chunks after a gap are dropped beyond `ahead_bytes_max`.
  void add(std::uint64_t offset, std::string bytes, std::size_t ahead_bytes_max, Micros now);
  std::uint64_t received() const { return data_.size(); }  // the length of the gap-free prefix
  std::size_t buffered() const { return data_.size() + ahead_bytes_; }
  bool complete() const { return received() >= total; }
  std::string take() { return std::move(data_); }
  Micros progress_at() const { return progress_at_; }

 private:
  std::string data_;
  std::map<std::uint64_t, std::string> ahead_;  // by offset
  std::size_t ahead_bytes_ = 0;
  Micros progress_at_;
};

}  // namespace rejoin::node
