#include "catalog/drop_check.h"

#include <algorithm>
#include <utility>

#include "rejoin/crdt/codec.h"

namespace rejoin::node {

namespace {
constexpr unsigned needs_disk_flag = 1;
constexpr unsigned needs_events_flag = 2;
}  // namespace

std::string DropCheck::encoded() const {
  std::string bytes;
  Writer out(bytes);
  out.fixed64(nonce);
  out.u8(static_cast<std::uint8_t>((needs_disk ? needs_disk_flag : 0) |
                                   (needs_events ? needs_events_flag : 0)));
  out.raw(writes.encoded());
  return bytes;
}

std::optional<DropCheck> DropCheck::decode(std::string_view bytes) {
  Reader in(bytes);
  const std::uint64_t nonce = in.fixed64();
  const unsigned flags = in.u8();
  Result<Clock> writes = Clock::decode(in.raw(in.remaining()));
  if (!in.ok() || !writes) return std::nullopt;
  return DropCheck{nonce, (flags & needs_disk_flag) != 0, (flags & needs_events_flag) != 0,
                   *std::move(writes)};
}

std::string encode_missing(const std::vector<MissingWrites>& missing) {
  std::string bytes;
  Writer out(bytes);
  for (const MissingWrites& range : missing) {
    for (const std::uint8_t byte : range.writer.bytes) out.u8(byte);
    out.varint(range.first);
    out.varint(range.last);
  }
  return bytes;
}

std::optional<std::vector<MissingWrites>> decode_missing(std::string_view bytes) {
  Reader in(bytes);
  std::vector<MissingWrites> missing;
  while (in.ok() && !in.at_end()) {
    MissingWrites& range = missing.emplace_back();
    for (std::uint8_t& byte : range.writer.bytes) byte = in.u8();
    range.first = in.varint();
    range.last = in.varint();
  }
  return in.ok() ? std::optional(std::move(missing)) : std::nullopt;
}

bool has_only_event(const Clock& writes, std::vector<MissingWrites> ours,
                    const std::vector<MissingWrites>& theirs) {
  const auto start = [](const MissingWrites& range) { return Dot{range.writer, range.first}; };
  std::ranges::sort(ours, {}, start);
  return std::ranges::any_of(theirs, [&](const MissingWrites& range) {
    Sequence first_held = range.first;
    auto gap = std::ranges::lower_bound(ours, Dot{range.writer, 0}, {}, start);
    for (; gap != ours.end() && gap->writer == range.writer && gap->first <= first_held; ++gap) {
      first_held = std::max(first_held, gap->last + 1);
    }
    return first_held <= std::min(range.last, writes.get(range.writer));
  });
}

}  // namespace rejoin::node
