// Encodes and decodes the fields of a record, so that one list of them serves both directions.
// A type takes part through a member `transcode(codec)`.
#pragma once

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "common/micros.h"
#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hash.h"

namespace rejoin::node {

// Both classes take `time_offset`: a stored time is a monotonic time plus this offset.
class FieldWriter {
 public:
  explicit FieldWriter(std::string& bytes, Micros time_offset = {})
      : out_(bytes), time_offset_(time_offset) {}

  template <class... Fields>
  void operator()(Fields&... fields) {
    (write(fields), ...);
  }

 private:
  template <class T>
  void write(std::optional<T>& field) {
    out_.u8(field ? 1 : 0);
    if (field) write(*field);
  }
  void write(Micros time) { out_.varint(time == never ? 0 : encode_time(time + time_offset_)); }
  void write(std::chrono::milliseconds span) { out_.zigzag(span.count()); }
  void write(const StateHash& hash) {
    out_.fixed64(hash.low);
    out_.fixed64(hash.high);
  }
  void write(Clock& clock) { clock.encode(out_); }
  void write(std::string& text) { out_.bytes(text); }
  void write(ReplicaId& id) { out_.replica(id); }
  template <class T>
  requires(!std::same_as<T, Micros> && !std::same_as<T, std::chrono::milliseconds> &&
           !std::same_as<T, StateHash>) void write(T& field) {
    if constexpr (std::is_unsigned_v<T> || std::is_enum_v<T>) {
      out_.varint(static_cast<std::uint64_t>(field));
    } else if constexpr (requires { field.transcode(*this); }) {
      field.transcode(*this);
    } else {
      if constexpr (requires { field.clear(); }) out_.varint(field.size());
      for (auto& element : field) write(element);
    }
  }
  static std::uint64_t encode_time(Micros time) {
    const auto count = static_cast<std::uint64_t>(time.count());
    return (time < Micros{0} ? ~(count << 1) : count << 1) + 1;
  }

  Writer out_;
  Micros time_offset_;
};

class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes, Micros time_offset = {})
      : in_(bytes), time_offset_(time_offset) {}

  template <class... Fields>
  void operator()(Fields&... fields) {
    (read(fields), ...);
  }
  bool ok() const { return in_.ok(); }

 private:
  template <class T>
  void read(std::optional<T>& field) {
    field.reset();
    if (in_.u8() != 0) read(field.emplace());
  }
  void read(Micros& time) {
    const std::uint64_t code = in_.varint();
    const std::uint64_t half = (code - 1) >> 1;
    time = code == 0
               ? never
               : Micros(static_cast<std::int64_t>(code % 2 == 0 ? ~half : half)) - time_offset_;
  }
  void read(std::chrono::milliseconds& span) { span = std::chrono::milliseconds(in_.zigzag()); }
  void read(StateHash& hash) {
    hash.low = in_.fixed64();
    hash.high = in_.fixed64();
  }
  void read(Clock& clock) {
    Result<Clock> decoded = Clock::decode(in_);
    if (!decoded) return in_.fail();
    clock = *std::move(decoded);
  }
  void read(std::string& text) { text = in_.bytes(in_.remaining()); }
  void read(ReplicaId& id) { id = in_.replica(); }
  template <class T>
  void read(T& field) {
    if constexpr (std::is_unsigned_v<T> || std::is_enum_v<T>) {
      field = static_cast<T>(in_.varint());
    } else if constexpr (requires { field.transcode(*this); }) {
      field.transcode(*this);
    } else {
      if constexpr (requires { field.clear(); }) field.resize(in_.varint_at_most(in_.remaining()));
      for (auto& element : field) read(element);
    }
  }

  Reader in_;
  Micros time_offset_;
};

}  // namespace rejoin::node
