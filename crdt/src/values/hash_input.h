#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/value.h"

namespace rejoin {

// XXH3-64, for tables in memory.
std::uint64_t table_hash(std::string_view bytes, std::uint64_t seed);

// A buffer on the stack for the short inputs of hashes; longer contents are hashed first.
class HashInput {
 public:
  void add(const void* data, std::size_t n) {
    std::memcpy(buffer_ + size_, data, n);
    size_ += n;
  }
  void add(std::uint64_t v) {
    if constexpr (std::endian::native == std::endian::big) v = __builtin_bswap64(v);
    add(&v, sizeof v);
  }
  void add(const StateHash& h) {
    add(h.low);
    add(h.high);
  }
  void add(const Value& value) {
    buffer_[size_++] = static_cast<char>(value.kind());
    switch (value.kind()) {
      case Value::Kind::null:
        break;
      case Value::Kind::boolean:
        buffer_[size_++] = value.as_bool() ? 1 : 0;
        break;
      case Value::Kind::integer:
        add(static_cast<std::uint64_t>(value.as_integer()));
        break;
      case Value::Kind::real: {
        std::uint64_t bits;
        const double real = value.as_real();
        std::memcpy(&bits, &real, sizeof bits);
        add(bits);
        break;
      }
      case Value::Kind::string:
      case Value::Kind::bytes: {
        const std::string_view contents = value.contents();
        add(static_cast<std::uint64_t>(contents.size()));
        if (contents.size() <= contents_max) {
          add(contents.data(), contents.size());
        } else {
          add(hash_bytes(contents));
        }
      }
    }
  }
  StateHash hash(std::uint64_t seed = 0) const {
    return hash_bytes(std::string_view(buffer_, size_), seed);
  }

 private:
  static constexpr std::size_t contents_max = 64;
  char buffer_[192];
  std::size_t size_ = 0;
};

}  // namespace rejoin
