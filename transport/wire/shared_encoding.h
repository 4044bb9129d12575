// Encodes a message once for several receivers.
#pragma once

#include <cstdint>
#include <string>

#include "wire/message.h"

namespace rejoin::transport {

class SharedEncoding {
 public:
  explicit SharedEncoding(const Message& message);  // aborts as encode() does
  // What decode() reads as that message with this Message::receiver. It only copies and hashes.
  std::string for_receiver(std::uint64_t receiver) const;

 private:
  std::string head_;  // not packed; it ends with the receiver
  std::string tail_;
  bool is_packed_ = false;
};

}  // namespace rejoin::transport
