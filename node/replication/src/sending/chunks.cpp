#include "sending/chunks.h"

#include <algorithm>
#include <utility>

namespace rejoin::node {

std::optional<ChunkRange> ChunkSender::next(std::uint64_t bytes_max) const {
  if (first_is_lost_) return in_flight_.front().chunk;
  const std::uint64_t window = timeouts_ > 0 ? 1 : window_;  // after a timeout, one chunk probes
  const std::uint64_t offset =
      in_flight_.empty() ? acked_ : in_flight_.back().chunk.offset + in_flight_.back().chunk.size;
  if (offset >= bytes_.size() || offset >= acked_ + window) return std::nullopt;
  return ChunkRange{offset, std::min<std::uint64_t>({chunk_bytes_, bytes_.size() - offset,
                                                     std::max<std::uint64_t>(bytes_max, 1)})};
}

void ChunkSender::sent(const ChunkRange& chunk, Micros now) {
  if (std::exchange(first_is_lost_, false)) {
    in_flight_.front().is_retransmitted = true;
  } else {
    in_flight_.push_back(InFlight{chunk, now, chunk.offset < ever_sent_to_});
    ever_sent_to_ = std::max(ever_sent_to_, chunk.offset + chunk.size);
  }
  sent_at_ = now;
}

std::optional<Micros> ChunkSender::acknowledged(std::uint64_t received, Micros now) {
  if (received > bytes_.size()) return {};
  std::optional<Micros> round_trip;
  if (received > acked_) {
    while (!in_flight_.empty() &&
           in_flight_.front().chunk.offset + in_flight_.front().chunk.size <= received) {
      round_trip.reset();
      if (!in_flight_.front().is_retransmitted) round_trip = now - in_flight_.front().at;
      in_flight_.pop_front();
    }
    if (!in_flight_.empty() && in_flight_.front().chunk.offset < received) {
      ChunkRange& rest = in_flight_.front().chunk;  // its start arrived before a timeout
      rest = ChunkRange{received, rest.offset + rest.size - received};
    }
    acked_ = received;
    first_is_lost_ = false;
    duplicate_acks_ = timeouts_ = 0;
    progress_at_ = now;
  } else if (received < acked_ && timeouts_ > 0) {
    // After a timeout this is no reordering: the receiver has abandoned the transfer and restarts.
    acked_ = received;
    in_flight_.clear();
    first_is_lost_ = false;
    timeouts_ = 0;
  } else if (received == acked_ && ++duplicate_acks_ == 3 && !in_flight_.empty()) {
    duplicate_acks_ = 0;
    first_is_lost_ = true;
  }
  return round_trip;
}

void ChunkSender::rewind() {
  in_flight_.clear();
  first_is_lost_ = false;
  duplicate_acks_ = 0;
  ++timeouts_;
}

void IncomingTransfer::add(std::uint64_t offset, std::string bytes, std::size_t ahead_bytes_max,
                           Micros now) {
  if (offset + bytes.size() <= received()) return;
  if (offset > received()) {
    if (ahead_bytes_ + bytes.size() > ahead_bytes_max) return;
    if (ahead_.contains(offset)) return;
    ahead_bytes_ += bytes.size();
    ahead_[offset] = std::move(bytes);
    return;
  }
  data_.append(bytes, received() - offset, std::string::npos);
  while (!ahead_.empty() && ahead_.begin()->first <= received()) {
    const auto next = ahead_.extract(ahead_.begin());
    const std::uint64_t known = received() - next.key();
    if (known < next.mapped().size()) data_.append(next.mapped(), known, std::string::npos);
    ahead_bytes_ -= next.mapped().size();
  }
  progress_at_ = now;
}

}  // namespace rejoin::node
