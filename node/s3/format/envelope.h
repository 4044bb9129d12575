// Every object is checksummed or encrypted, and bound to its name, so that damage, truncation and
// swapped objects are detected before any of the contents are used.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/result.h"

namespace rejoin::node::s3 {

class Envelope {
 public:
  // `secret` is the value of BackupConfig::encryption_secret.
  static Result<Envelope> with_secret(std::string_view secret);
  // Afterwards it opens only objects that are sealed as seal() would.
  void drop_earlier_secrets();

  // Both work in place.
  void seal(std::string_view name, std::string& contents) const;
  // `corrupt` for damage, and `invalid_argument` if the object needs another secret, or none.
  Status open(std::string_view name, std::string& object) const;

 private:
  struct Key {
    std::array<unsigned char, 32> bytes{};
    std::string id;
  };
  Status decrypt(std::string_view name, std::string& object) const;

  std::vector<Key> keys_;  // the first one seals
  bool reads_plaintext_ = true;
};

std::string random_bytes(std::size_t count);

}  // namespace rejoin::node::s3
