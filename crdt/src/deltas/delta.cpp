// A delta's header as bytes; its body is written and read by others here.
#include "rejoin/crdt/delta.h"

#include <utility>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/result.h"

namespace rejoin {

std::string Delta::encoded() const& { return header() + body; }

std::string Delta::encoded() && {
  std::string bytes = std::move(body);
  bytes.insert(0, header());
  return bytes;
}

std::string Delta::header() const {
  std::string bytes;
  Writer out(bytes);
  const bool retires = retired_hash != StateHash{};
  out.u8(!parts.empty() ? delta_format_in_parts
         : retires      ? delta_format
                        : delta_format_without_retired);
  out.u8(static_cast<std::uint8_t>(scope));
  base.encode(out);
  clock.encode(out);
  if (retires || !parts.empty()) {
    out.fixed64(retired_hash.low);
    out.fixed64(retired_hash.high);
    retired.encode(out);
  }
  if (scope == Scope::cells) {
    out.fixed64(comparison);
    out.varint(judged.size());
    for (const std::uint64_t place : judged) out.fixed64(place);
  }
  out.varint(cells);
  if (!parts.empty()) {
    out.varint(partition.count);
    out.varint(partition.depth);
    for (const Part& part : parts) {
      out.varint(part.bytes);
      out.fixed64(part.hash);
    }
  }
  return bytes;
}

Delta::Part Delta::Part::of(std::string_view bytes) {
  return {bytes.size(), hash_bytes(bytes).low};
}

std::vector<std::string_view> Delta::bodies() const {
  if (parts.empty()) return {body};
  std::vector<std::string_view> bodies;
  std::string_view rest = body;
  for (const Part& part : parts) {
    bodies.push_back(rest.substr(0, part.bytes));
    rest.remove_prefix(bodies.back().size());
  }
  return bodies;
}

namespace {

Result<Delta> decode_header(Reader& in) {
  const std::uint8_t format = in.u8();
  if (in.ok() && (format < delta_format_without_retired || format > delta_format_in_parts)) {
    return make_error(ErrorCode::unsupported_version, "delta format " + std::to_string(format) +
                                                          ", this build reads up to " +
                                                          std::to_string(delta_format_in_parts));
  }
  Delta delta;
  delta.scope = static_cast<Delta::Scope>(in.varint_at_most(2));
  Result<Clock> base = Clock::decode(in);
  if (!base.ok()) return std::move(base).error();
  Result<Clock> clock = Clock::decode(in);
  if (!clock.ok()) return std::move(clock).error();
  delta.base = std::move(*base);
  delta.clock = std::move(*clock);
  if (format != delta_format_without_retired) {
    delta.retired_hash.low = in.fixed64();
    delta.retired_hash.high = in.fixed64();
    Result<Clock> retired = Clock::decode(in);
    if (!retired.ok()) return std::move(retired).error();
    delta.retired = std::move(*retired);
    if (!delta.retired.empty() && delta.retired.fingerprint() != delta.retired_hash) {
      return make_error(ErrorCode::malformed, "delta: its retired ids do not match their hash");
    }
    if (format == delta_format && delta.retired_hash == StateHash{}) in.fail();  // not canonical
  }
  if (delta.scope == Delta::Scope::cells) {
    delta.comparison = in.fixed64();
    std::uint64_t n = in.varint_at_most(in.remaining() / 8);
    for (; n > 0 && in.ok(); --n) delta.judged.push_back(in.fixed64());
  }
  delta.cells = static_cast<std::size_t>(in.varint());
  if (format == delta_format_in_parts) {
    if (delta.scope != Delta::Scope::whole) in.fail();
    delta.partition.count = static_cast<std::uint32_t>(in.varint_at_most(Partition::count_max));
    delta.partition.depth = static_cast<std::uint32_t>(in.varint_at_most(limits::path_depth_max));
    for (std::uint32_t n = 0; n <= delta.partition.count && in.ok(); ++n) {
      const std::uint64_t size = in.varint_at_most(limits::delta_bytes_max);
      delta.parts.push_back({size, in.fixed64()});
    }
  }
  if (!in.ok() || !delta.clock.includes(delta.base) ||
      (delta.scope != Delta::Scope::since && !delta.base.empty())) {
    return make_error(ErrorCode::malformed, "delta: bad header");
  }
  return delta;
}

}  // namespace

Result<Delta> Delta::decode(std::string bytes) {
  if (bytes.size() > limits::delta_bytes_max) {
    return make_error(ErrorCode::limit_exceeded, "delta is too large");
  }
  Reader in(bytes);
  Result<Delta> delta = decode_header(in);
  if (!delta.ok()) return delta;
  std::uint64_t size = 0;
  for (const Part& part : delta->parts) size += part.bytes;
  if (!delta->parts.empty() && size != in.remaining()) {
    return make_error(ErrorCode::malformed, "delta: its part lengths do not add up to its size");
  }
  bytes.erase(0, in.position());
  delta->body = std::move(bytes);
  return delta;
}

std::optional<Delta::Beginning> Delta::decode_beginning(std::string_view bytes) {
  Reader in(bytes);
  Result<Delta> delta = decode_header(in);
  if (!delta.ok()) return std::nullopt;
  return Beginning{*std::move(delta), in.position()};
}

}  // namespace rejoin
