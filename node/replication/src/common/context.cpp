#include "common/context.h"

#include <algorithm>

namespace rejoin::node {

namespace {
constexpr std::size_t notices_max = 4096;
}  // namespace

Context::Context(CoreOptions options_in, Now now_in)
    : options(std::move(options_in)),
      now(now_in),
      started_at(now_in.monotonic),
      random(options.random_seed[0], options.random_seed[1]),
      clock(options.clock_ahead_max) {
  REJOIN_ASSERT(transport::is_valid_name(options.name));
  REJOIN_ASSERT(transport::is_valid_name(options.cluster));
  options.chunk_bytes = std::clamp<std::size_t>(options.chunk_bytes, 1, transport::chunk_bytes_max);
  options.digests_per_message =
      std::clamp<std::size_t>(options.digests_per_message, 1, transport::digests_max);
  REJOIN_ASSERT(options.devices.empty() ||
                (options.overlay && !options.overlay->leaf && options.badge));
  options.chunk_window = std::max<std::size_t>(options.chunk_window, 1);
}

std::uint64_t Part::random_nonzero() const {
  std::uint64_t number = 0;
  while (number == 0) number = context_.random.next();
  return number;
}

void Part::notice(Notice::Kind kind, const std::string& space, const std::string& peer,
                  std::string detail) const {
  if (context_.notices.size() < notices_max) {
    context_.notices.push_back(Notice{kind, space, peer, std::move(detail), {}});
  }
}

void Part::load_failed(const std::string& space, const Error& error,
                       const std::string& peer) const {
  ++counters().load_failures;
  if (limit("load " + space, notice_interval)) {
    notice(Notice::Kind::storage_failed, space, peer, error.to_string());
  }
}

void Part::malformed(const std::string& from, const std::string& space,
                     const std::string& reason) const {
  ++counters().messages_malformed;
  if (limit("malformed " + from, notice_interval)) {
    notice(Notice::Kind::malformed_message, space, from, reason);
  }
}

}  // namespace rejoin::node
