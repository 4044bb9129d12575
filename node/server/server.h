// The doors of one node: the admin socket, HTTP, and the address of the metrics.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "doors/access/tokens.h"
#include "doors/admin.h"
#include "doors/http/channel.h"

namespace rejoin::node {

// Thread-safe, but for open() and close().
class Doors {
 public:
  Doors(Runtime& runtime, const std::function<void(LogEntry)>& log)
      : runtime_(runtime), log_(log), tokens_(log) {}

  Status open();  // those that the node's options ask for
  void close();   // requests that wait must have been ended before
  // These access rules, and what the certificate's files have now; or neither.
  Status take_up(const NodeOptions& options);

  AccessTokens& tokens() { return tokens_; }
  // Empty without that door.
  const std::string& http_url() const { return http_url_; }
  const std::string& metrics_address() const { return metrics_address_; }

 private:
  Listener::Door http_door();
  TlsContext tls() const;

  Runtime& runtime_;
  const std::function<void(LogEntry)> log_;
  AccessTokens tokens_;
  std::string http_url_, metrics_address_;
  mutable std::mutex tls_mutex_;
  TlsContext tls_;
  std::unique_ptr<AdminServer> admin_;
  std::unique_ptr<Listener> http_, metrics_;
};

}  // namespace rejoin::node
