// Every object is checksummed or encrypted, and bound to its name, so that damage, truncation and
// swapped objects are detected before any of the contents are used.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "rejoin/crdt/result.h"

namespace rejoin::node::s3 {

class Envelope {
 public:
  // `secret` is 64 hexadecimal digits, or empty for no encryption.
  static Result<Envelope> with_secret(std::string_view secret);

  // Both work in place.
  void seal(std::string_view name, std::string& contents) const;
  // `corrupt` for damage, and `invalid_argument` if the object needs another secret, or none.
  Status open(std::string_view name, std::string& object) const;

 private:
  using Key = std::array<unsigned char, 32>;
  Status decrypt(const Key& key, std::string_view name, std::string& object) const;

  std::optional<Key> key_;
  std::string key_id_;
};

std::string random_bytes(std::size_t count);

}  // namespace rejoin::node::s3
