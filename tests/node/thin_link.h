// A TCP link on loopback that carries so many bytes a second each way, with little room to queue.
#pragma once

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace rejoin::node {

class ThinLink {
 public:
  // Whoever connects to endpoint() reaches `target`, a port of this machine.
  ThinLink(std::uint16_t target, std::uint64_t bytes_per_second)
      : target_(target), bytes_per_second_(bytes_per_second), listener_(small_socket()) {
    sockaddr_in address = loopback(0);
    socklen_t size = sizeof address;
    auto* const at = reinterpret_cast<sockaddr*>(&address);
    if (::bind(listener_, at, size) != 0 || ::listen(listener_, 4) != 0 ||
        ::getsockname(listener_, at, &size) != 0) {
      throw std::runtime_error("no thin link on loopback");
    }
    port_ = ntohs(address.sin_port);
    accepting_ = std::thread([this] { accept_all(); });
  }
  ThinLink(const ThinLink&) = delete;
  ThinLink& operator=(const ThinLink&) = delete;
  ~ThinLink() {
    ends_ = true;
    ::shutdown(listener_, SHUT_RDWR);
    accepting_.join();
    cut();
    for (std::thread& pump : pumps_) pump.join();
    for (const int end : ends_of_connections_) ::close(end);
    ::close(listener_);
  }

  std::string endpoint() const { return "tcp://127.0.0.1:" + std::to_string(port_); }
  std::uint64_t connections() const { return connections_; }
  // Ends the connections with what is under way. New ones can be made.
  void cut() {
    const std::lock_guard guard(mutex_);
    for (const int end : ends_of_connections_) ::shutdown(end, SHUT_RDWR);
  }

  // The connections that there are stay, and carry nothing any more.
  void forget() { forgotten_ = connections_.load(); }

 private:
  static int small_socket() {
    const int made = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const int bytes = 4096;
    if (made >= 0) ::setsockopt(made, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes);
    return made;
  }
  static sockaddr_in loopback(std::uint16_t port) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return address;
  }

  void accept_all() {
    while (!ends_) {
      const int from = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
      if (from < 0) continue;
      const int to = small_socket();
      const sockaddr_in address = loopback(target_);
      const std::lock_guard guard(mutex_);
      ends_of_connections_.insert(ends_of_connections_.end(), {from, to});
      if (::connect(to, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
        ::shutdown(from, SHUT_RDWR);
        continue;
      }
      const std::uint64_t number = ++connections_;
      pumps_.emplace_back([this, from, to, number] { pump(from, to, number); });
      pumps_.emplace_back([this, from, to, number] { pump(to, from, number); });
    }
  }

  void pump(int from, int to, std::uint64_t connection) const {
    using std::chrono::steady_clock;
    std::vector<char> bytes(std::max<std::uint64_t>(bytes_per_second_ / 50, 256));
    auto due = steady_clock::now();
    while (true) {
      const ssize_t size = ::recv(from, bytes.data(), bytes.size(), 0);
      if (size <= 0) break;
      if (connection <= forgotten_) continue;
      due = std::max(due, steady_clock::now()) +
            std::chrono::microseconds(size * 1'000'000 /
                                      static_cast<std::int64_t>(bytes_per_second_));
      std::this_thread::sleep_until(due);
      if (::send(to, bytes.data(), static_cast<std::size_t>(size), MSG_NOSIGNAL) != size) break;
    }
    ::shutdown(from, SHUT_RDWR);
    ::shutdown(to, SHUT_RDWR);
  }

  const std::uint16_t target_;
  const std::uint64_t bytes_per_second_;
  const int listener_;
  std::uint16_t port_ = 0;
  std::atomic<bool> ends_{false};
  std::atomic<std::uint64_t> connections_{0};
  std::atomic<std::uint64_t> forgotten_{0};
  std::mutex mutex_;
  std::vector<int> ends_of_connections_;
  std::vector<std::thread> pumps_;
  std::thread accepting_;
};

}  // namespace rejoin::node
