#include "sending/inflow.h"

#include <utility>

namespace rejoin::node {

namespace {

// Exceeds the number of messages that a correct peer splits at a time.
constexpr std::size_t partial_max = 256;
constexpr std::size_t completed_max = 1024;
constexpr std::size_t ahead_bytes_max = 4u << 20;

}  // namespace

void Inflow::evict_stalest_except(std::uint64_t message) {
  auto oldest = partial_.end();
  for (auto at = partial_.begin(); at != partial_.end(); ++at) {
    const bool is_older =
        oldest == partial_.end() || at->second.progress_at() < oldest->second.progress_at();
    if (at->first != message && is_older) oldest = at;
  }
  if (oldest != partial_.end()) partial_.erase(oldest);
}

Inflow::Taken Inflow::take(transport::Piece piece, std::size_t bytes_max,
                           std::chrono::microseconds now) {
  const auto millis = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
  Taken taken{{.serial = piece.serial,
               .message = piece.message,
               .came_at_millis = static_cast<std::uint32_t>(millis)},
              std::nullopt};
  if (piece.message == 0) return taken;
  taken.answer.received = piece.total_bytes;
  if (completed_.contains(piece.message)) return taken;
  auto at = partial_.find(piece.message);
  if (at != partial_.end() && at->second.total != piece.total_bytes) partial_.erase(at);
  at = partial_.try_emplace(piece.message, piece.message, piece.total_bytes, now).first;
  IncomingTransfer& message = at->second;
  message.add(piece.offset, std::move(piece.bytes), ahead_bytes_max, now);
  taken.answer.received = message.received();
  if (message.complete()) {
    taken.message = message.take();
    completed_.insert(at->first);
    if (completed_.size() > completed_max) completed_.erase(completed_.begin());
    partial_.erase(at);
  } else if (partial_.size() > partial_max || (partial_.size() > 1 && buffered() > bytes_max)) {
    evict_stalest_except(piece.message);
  }
  return taken;
}

void Inflow::drop_older_than(std::chrono::microseconds when) {
  std::erase_if(partial_, [&](const auto& entry) { return entry.second.progress_at() <= when; });
}

std::size_t Inflow::buffered() const {
  std::size_t bytes = 0;
  for (const auto& [number, message] : partial_) bytes += message.buffered();
  return bytes;
}

}  // namespace rejoin::node
