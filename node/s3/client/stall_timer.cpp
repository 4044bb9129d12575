#include "s3/client/stall_timer.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>

#include <algorithm>

namespace rejoin::node::s3 {
namespace {

constexpr std::chrono::seconds stall_limit_min{30};
// A proxy may take a whole object at once, and respond only after it has forwarded all of it.
constexpr std::int64_t forwarded_bytes_per_second_min = 32 << 10;

}  // namespace

bool StallTimer::has_expired(std::int64_t sent, std::int64_t received) {
  std::int64_t taken = sent;
  for (const int socket : *sockets_) {
    int unacknowledged = 0;
    if (::ioctl(socket, SIOCOUTQ, &unacknowledged) == 0) taken -= unacknowledged;
  }
  taken = std::max<std::int64_t>(taken, 0);  // the queue also holds headers and TLS framing
  const auto now = std::chrono::steady_clock::now();
  if (taken != taken_ || received != received_) progress_at_ = now;
  taken_ = taken;
  received_ = received;
  return now - progress_at_ > limit();
}

std::chrono::seconds StallTimer::limit() const {
  return stall_limit_min + std::chrono::seconds(taken_ / forwarded_bytes_per_second_min);
}

}  // namespace rejoin::node::s3
