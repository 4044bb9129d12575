#include "context.h"

#include <algorithm>

#include "peers/peer.h"
#include "rejoin/crdt/assert.h"

namespace rejoin::node {

namespace {
constexpr std::size_t notices_max = 4096;
constexpr std::size_t limited_names_max = 1024;
constexpr std::size_t limited_per_device_max = 16;
}  // namespace

Context::Context(CoreOptions options_in, Now now_in)
    : options(std::move(options_in)),
      now(now_in),
      random(options.random_seed[0], options.random_seed[1]),
      started_at(now_in.monotonic),
      clock(options.clock_ahead_max) {
  REJOIN_ASSERT(transport::is_valid_name(options.name));
  REJOIN_ASSERT(transport::is_valid_name(options.cluster));
  options.chunk_bytes = std::clamp<std::size_t>(options.chunk_bytes, 1, transport::chunk_bytes_max);
  options.digests_per_message =
      std::clamp<std::size_t>(options.digests_per_message, 1, transport::digests_max);
  options.takes_rebases = options.takes_rebases && options.overlay && options.badge;
  REJOIN_ASSERT(options.devices.empty() || (options.takes_rebases && !options.overlay->leaf));
  options.chunk_window = std::max<std::size_t>(options.chunk_window, 1);
}

void Context::notice(Notice::Kind kind, const std::string& space, const std::string& peer,
                     std::string detail) {
  if (notices_.size() < notices_max) {
    notices_.push_back(Notice{kind, space, peer, std::move(detail), {}});
  }
}

bool Context::limit(const std::string& what, Micros interval) {
  const auto it = limited_.find(what);
  if (it != limited_.end() && now.monotonic - it->second < interval) return false;
  if (it == limited_.end() && limited_.size() >= limited_names_max) {
    std::erase_if(limited_, [&](const auto& e) { return now.monotonic - e.second >= interval; });
    if (limited_.size() >= limited_names_max) return false;
  }
  limited_.insert_or_assign(what, now.monotonic);
  return true;
}

bool Context::limit(const Peer& peer, const std::string& what, Micros interval) {
  if (!peer.is_device) return limit(peer.name + " " + what, interval);
  std::erase_if(peer.limited_until, [&](const auto& one) { return one.second <= now.monotonic; });
  return peer.limited_until.size() < limited_per_device_max &&
         peer.limited_until.try_emplace(what, now.monotonic + interval).second;
}

void Context::load_failed(const std::string& space, const Error& error, const std::string& peer) {
  ++counters.load_failures;
  if (limit("load " + space, notice_interval)) {
    notice(Notice::Kind::storage_failed, space, peer, error.to_string());
  }
}

void Context::malformed(const std::string& from, const std::string& space,
                        const std::string& reason) {
  ++counters.messages_malformed;
  if (limit("malformed " + from, notice_interval)) {
    notice(Notice::Kind::malformed_message, space, from, reason);
  }
}

}  // namespace rejoin::node
