// Tells a slow transfer from a stalled one. libcurl's own check counts the bytes that it passes to
// the kernel, and so sees no progress while megabytes drain from the socket's buffer.
#pragma once

#include <chrono>
#include <cstdint>
#include <set>

namespace rejoin::node::s3 {

// The open sockets of one libcurl handle.
using Sockets = std::set<int>;

// For one request.
class StallTimer {
 public:
  explicit StallTimer(const Sockets& sockets) : sockets_(&sockets) {}

  // Takes libcurl's byte counts, about once a second.
  bool has_expired(std::int64_t sent, std::int64_t received);
  // How long the peer may go without taking or sending a byte.
  std::chrono::seconds limit() const;

 private:
  const Sockets* sockets_;
  std::int64_t taken_ = 0;
  std::int64_t received_ = 0;
  std::chrono::steady_clock::time_point progress_at_ = std::chrono::steady_clock::now();
};

}  // namespace rejoin::node::s3
