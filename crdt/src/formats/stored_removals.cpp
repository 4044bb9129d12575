#include "formats/stored_removals.h"

#include <string>
#include <utility>

#include "host/paging.h"
#include "rejoin/crdt/limits.h"

namespace rejoin {

namespace {

// No varint begins like this, so it differs from the start of any other cell.
constexpr std::string_view removals_mark("\x81\0", 2);

}  // namespace

void StoredRemoval::encode(Writer& out) const {
  out.varint(dot.replica);
  out.varint(dot.sequence);
  out.u8(keep_self ? 1 : 0);
  clock.encode(out);
}

StoredRemoval StoredRemoval::decode(Reader& in, std::uint64_t replicas) {
  const std::uint64_t replica = in.varint();
  const Sequence sequence = in.varint_at_most(limits::sequence_max);
  const bool keep_self = in.varint_at_most(1) != 0;
  Result<Clock> clock = Clock::decode(in);
  if (!clock || replica >= replicas || sequence == 0) in.fail();
  if (!in.ok()) return {};
  return {{static_cast<ReplicaIndex>(replica), sequence}, *std::move(clock), keep_self};
}

void encode_removals(const std::vector<StoredRemoval>& removals, Writer& out) {
  if (removals.empty()) return;
  std::string bytes;
  Writer all(bytes);
  for (const StoredRemoval& removal : removals) removal.encode(all);
  out.raw(removals_mark);
  out.bytes(bytes);
}

bool has_removals(std::string_view bytes) { return bytes.starts_with(removals_mark); }

bool decode_removals(std::string_view cell, std::uint64_t replicas,
                     std::vector<StoredRemoval>& removals) {
  if (!has_removals(cell)) return true;
  Reader outer(cell.substr(removals_mark.size()));
  Reader in(outer.bytes(outer.remaining()));
  do {
    removals.push_back(StoredRemoval::decode(in, replicas));
  } while (in.ok() && !in.at_end());
  return outer.ok() && in.ok();
}

std::string_view without_removals(std::string_view cell) {
  if (!has_removals(cell)) return cell;
  Reader in(cell.substr(removals_mark.size()));
  in.bytes(in.remaining());
  return in.ok() ? in.raw(in.remaining()) : cell;
}

}  // namespace rejoin
