#include "sending/outbox.h"

#include <utility>

namespace rejoin::node {

bool Outbox::add(Outgoing message, Position barrier, Position durable) {
  if (barrier <= durable) {
    ready_.push_back(std::move(message));
    return true;
  }
  if (held_bytes_ + message.send.bytes.size() > held_bytes_max_) return false;
  held_bytes_ += message.send.bytes.size();
  held_.emplace(barrier, std::move(message));
  return true;
}

void Outbox::release(Position durable) {
  while (!held_.empty() && held_.begin()->first <= durable) {
    held_bytes_ -= held_.begin()->second.send.bytes.size();
    ready_.push_back(std::move(held_.begin()->second));
    held_.erase(held_.begin());
  }
}

std::vector<Outgoing> Outbox::take() { return std::exchange(ready_, {}); }

void Outbox::discard(const std::function<bool(const std::string& receiver)>& is_excluded) {
  std::erase_if(ready_, [&](const Outgoing& message) { return is_excluded(message.send.to); });
  std::erase_if(held_, [&](const auto& entry) {
    const Send& send = entry.second.send;
    if (!is_excluded(send.to)) return false;
    held_bytes_ -= send.bytes.size();
    return true;
  });
}

}  // namespace rejoin::node
