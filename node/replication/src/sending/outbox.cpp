#include "sending/outbox.h"

#include <utility>

namespace rejoin::node {

bool Outbox::add(Outgoing message, Position gate, Position durable) {
  if (gate <= durable) {
    ready_.push_back(std::move(message));
    return true;
  }
  if (gated_bytes_ + message.send.bytes.size() > gated_bytes_max_) return false;
  gated_bytes_ += message.send.bytes.size();
  gated_.emplace(gate, std::move(message));
  return true;
}

void Outbox::release(Position durable) {
  while (!gated_.empty() && gated_.begin()->first <= durable) {
    gated_bytes_ -= gated_.begin()->second.send.bytes.size();
    ready_.push_back(std::move(gated_.begin()->second));
    gated_.erase(gated_.begin());
  }
}

std::vector<Outgoing> Outbox::take() { return std::exchange(ready_, {}); }

void Outbox::discard(const std::function<bool(const std::string& receiver)>& is_excluded) {
  std::erase_if(ready_, [&](const Outgoing& message) { return is_excluded(message.send.to); });
  std::erase_if(gated_, [&](const auto& entry) {
    const Send& send = entry.second.send;
    if (!is_excluded(send.to)) return false;
    gated_bytes_ -= send.bytes.size();
    return true;
  });
}

}  // namespace rejoin::node
