#include "index/partial_copy.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "host/paging.h"
#include "index/index_cells.h"
#include "rejoin/crdt/codec.h"
#include "segments/segment_codec.h"

namespace rejoin {

namespace {

// No varint begins like this, so it differs from every position in a complete copy.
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

void Subtrees::forget_before(std::string_view key) {
  while (!roots_.empty() && *roots_.begin() < key && !key.starts_with(*roots_.begin())) {
    roots_.erase(roots_.begin());
  }
}

bool has_removals_beyond(std::string_view bytes, const std::vector<Sequence>& base) {
  std::vector<StoredRemoval> removals;
  return !decode_removals(bytes, base.size(), removals) ||
         std::ranges::any_of(removals, [&](const StoredRemoval& removal) {
           return removal.dot.sequence > base[removal.dot.replica];
         });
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

void PartialCopy::note_removals(std::string_view key, std::string_view bytes) {
  if (has_removals_beyond(bytes, base_)) removed_.add(std::string(key));
}

void PartialCopy::read_above(CellSource& source, std::string_view key) {
  for (std::size_t end = step_length(key); end > 0 && end < key.size();) {
    const std::string_view above = key.substr(0, end);
    if (read_.emplace(above).second) note_removals(above, read_cell(source, above).value_or(""));
    const std::size_t length = step_length(key.substr(end));
    end = length == 0 ? key.size() : end + length;
  }
}

bool PartialCopy::contains(std::string_view key, std::string_view bytes) {
  if (bytes.empty() || is_index_key(key)) return false;
  note_removals(key, bytes);
  return (removed_.contains(key) && !is_segment_key(key)) ||
         has_writes_beyond(key, bytes, writers_, base_);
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
