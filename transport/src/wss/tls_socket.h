// A non-blocking client socket that can switch to TLS.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "platform/unix_socket.h"
#include "rejoin/crdt/result.h"

struct ssl_st;

namespace rejoin::transport {

// An error has only the reason, such as "Connection refused".
class TlsSocket {
 public:
  explicit TlsSocket(Descriptor socket);
  int descriptor() const { return socket_.get(); }
  bool needs_to_write() const { return needs_to_write_; }  // the last call found no room

  // The server's certificate must be for `host`, which is a name or an address without brackets.
  Status start_tls(const std::string& host, const std::string& ca_file);
  // Returns whether it is complete. `invalid_argument` means that the certificate was rejected.
  Result<bool> continue_handshake();

  // Appends what has arrived, if anything. The end of the stream is an error.
  Status receive(std::string& bytes);
  // Sends what there is room for, and removes it from `bytes`.
  Status send(std::string& bytes);

 private:
  Status check_outcome(long outcome);  // ok: try again later

  Descriptor socket_;
  std::unique_ptr<ssl_st, void (*)(ssl_st*)> tls_;
  bool needs_to_write_ = false;
};

}  // namespace rejoin::transport
