#include "paging/partial_copy.h"

#include <iterator>
#include <utility>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/paging.h"

namespace rejoin {

namespace {

// No varint begins like this, so release 0.2.0 answers with the first page of a complete copy.
constexpr std::string_view partial_copy_mark = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff";

}  // namespace

void Subtrees::add(const std::string& key) {
  if (contains(key)) return;
  auto below = std::next(roots_.insert(key).first);
  while (below != roots_.end() && below->starts_with(key)) below = roots_.erase(below);
}

bool Subtrees::contains(std::string_view key) const {
  const auto after = roots_.upper_bound(key);
  return after != roots_.begin() && key.starts_with(*std::prev(after));
}

bool has_writes_beyond(std::string_view key, std::string_view bytes, const Writers& writers,
                       const std::vector<Sequence>& base) {
  std::vector<Step> steps;
  DecodedCell cell;
  if (!decode_stored_cell(key, bytes, writers, steps, cell)) return true;
  bool is_beyond = false;
  cell.for_each_dot([&](ReplicaIndex& r, Sequence sequence) { is_beyond |= sequence > base[r]; });
  return is_beyond;
}

PartialCopy::PartialCopy(StoredHeader header, const Clock& base)
    : writers_(std::move(header.writers)),
      base_(writers_.dense(base)),
      is_possible_(base.includes(writers_.floors.any)) {
  for (const StoredHeader::Removal& removal : header.removals) {
    if (removal.dot.sequence > base_[removal.dot.replica]) removed_.add(removal.key);
  }
}

bool PartialCopy::contains(std::string_view key, std::string_view bytes) const {
  return !bytes.empty() && !is_index_key(key) &&
         ((removed_.contains(key) && !is_segment_key(key)) ||
          has_writes_beyond(key, bytes, writers_, base_));
}

std::string PartialCopy::position(const Clock& base, std::string_view in_cells) {
  std::string bytes(partial_copy_mark);
  Writer out(bytes);
  base.encode(out);
  out.raw(in_cells);
  return bytes;
}

std::optional<Clock> PartialCopy::take_base(std::string_view& position) {
  if (!position.starts_with(partial_copy_mark)) return std::nullopt;
  Reader in(position.substr(partial_copy_mark.size()));
  Result<Clock> base = Clock::decode(in);
  if (!base) return std::nullopt;
  position = in.raw(in.remaining());
  return *std::move(base);
}

}  // namespace rejoin
