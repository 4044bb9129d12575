// The bytes of one connection, through TLS or plain, each call with a deadline.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "doors/listener.h"

struct ssl_st;
struct ssl_ctx_st;

namespace rejoin::node {

using TlsContext = std::shared_ptr<ssl_ctx_st>;
// Of two PEM files. The error names the one that is wrong.
Result<TlsContext> load_certificate(const std::string& certificate_file,
                                    const std::string& key_file);

class Channel {
 public:
  using Deadline = Visit::Time::time_point;
  static constexpr std::size_t piece_bytes = 16u << 10;  // the most that TLS sends as one

  Channel(const Visit& visit, const TlsContext& tls);  // null: plain

  // Appends what has come, a piece at most. False: the other side is gone or late, or the door
  // closes.
  bool read(std::string& into, Deadline deadline);
  bool write(std::string_view bytes, Deadline deadline);
  // Says that nothing more follows, and drops what still comes: closing with bytes unread would
  // cost the other side the last answer.
  void finish(Deadline deadline);

 private:
  bool wait_to_repeat(long outcome, short events, Deadline deadline);

  const Visit& visit_;
  std::unique_ptr<ssl_st, void (*)(ssl_st*)> tls_;
};

}  // namespace rejoin::node
