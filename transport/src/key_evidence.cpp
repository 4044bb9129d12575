#include "key_evidence.h"

#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <string_view>

#include "platform/tcp_socket.h"

namespace rejoin::transport {
namespace {

// Only the first and the last byte are significant.
constexpr std::string_view zmtp_signature{"\xFF\0\0\0\0\0\0\0\x01\x7F", 10};
constexpr std::chrono::seconds signature_timeout{10};
constexpr std::chrono::seconds signature_probe_interval{2};

}  // namespace

SignatureProbe::SignatureProbe(const std::string& endpoint)
    : socket_(start_connecting(endpoint.substr(endpoint.rfind('/') + 1))),
      deadline_(std::chrono::steady_clock::now() + signature_timeout) {}

std::optional<bool> SignatureProbe::advance() {
  if (socket_.get() < 0) return false;
  // Some proxies choose a backend only when the client has sent something.
  if (!has_sent_) {
    has_sent_ =
        ::send(socket_.get(), zmtp_signature.data(), zmtp_signature.size(), MSG_NOSIGNAL) > 0;
  }
  std::array<char, zmtp_signature.size()> bytes{};
  const ssize_t count = ::recv(socket_.get(), bytes.data(), bytes.size() - received_.size(), 0);
  if (count == 0 || (count < 0 && errno != EAGAIN)) return false;
  if (count > 0) received_.append(bytes.data(), static_cast<std::size_t>(count));
  if (received_.size() == zmtp_signature.size()) {
    return received_.front() == zmtp_signature.front() && received_.back() == zmtp_signature.back();
  }
  if (std::chrono::steady_clock::now() >= deadline_) return false;
  return std::nullopt;
}

void KeyEvidence::note_handshake_closed(const std::string& key) {
  has_closed_handshakes_ = true;
  if (handshake_counts_ && !is_wrong(key)) suspected_.insert(key);
}

bool KeyEvidence::advance(const std::string& endpoint) {
  if (!has_closed_handshakes_) return false;
  const auto now = std::chrono::steady_clock::now();
  if (!probe_) {
    if (suspected_.empty() && now < next_probe_at_) return false;
    awaiting_probe_.merge(suspected_);
    probe_.emplace(endpoint);
  }
  const std::optional<bool> found_server = probe_->advance();
  if (!found_server) return false;
  if (*found_server) {
    server_ = Server::present;
    wrong_.merge(awaiting_probe_);
  } else {
    server_ = Server::absent;
    handshake_counts_ = false;
    suspected_.clear();
    wrong_.clear();
  }
  awaiting_probe_.clear();
  probe_.reset();
  next_probe_at_ = now + signature_probe_interval;
  return !*found_server;
}

}  // namespace rejoin::transport
