#include "index/index_cells.h"

#include <algorithm>
#include <utility>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/limits.h"
#include "segments/segments.h"
#include "segments/summaries.h"

namespace rejoin {

namespace {

constexpr std::uint64_t queue_entries_max = std::uint64_t{1} << 24;

// Big-endian, so that keys sort by number.
std::string entry_key(char queue, std::uint64_t number) {
  std::string key{'\0', queue};
  for (int shift = 56; shift >= 0; shift -= 8) key += static_cast<char>(number >> shift);
  return key;
}

void write_sorted_keys(const std::vector<std::string>& keys, Writer& out) {
  std::string_view previous;
  for (const std::string_view key : keys) {
    const auto shared =
        static_cast<std::size_t>(std::ranges::mismatch(key, previous).in1 - key.begin());
    out.varint(shared);
    out.bytes(key.substr(shared));
    previous = key;
  }
}

std::vector<std::string> read_sorted_keys(Reader& in) {
  std::vector<std::string> keys;
  for (std::string key; in.ok() && !in.at_end(); keys.push_back(key)) {
    key.resize(in.varint_at_most(key.size()));
    key += in.bytes(in.remaining());
  }
  if (!in.ok()) throw_corrupt("an entry of the index cannot be parsed");
  return keys;
}

}  // namespace

std::size_t content_size(const Node& node) {
  std::size_t bytes = node.key.contents().size();
  if (stores_removals(node)) bytes += node.extra->removals.size() * subtree_removal_bytes;
  if (const auto* entries = std::get_if<Entries>(&node.cell)) {
    for (const Entry& entry : *entries) bytes += entry.value.contents().size();
  }
  with_existing_sequence(node, [&](const auto& sequence) {
    if (!sequence.empty()) bytes += sequence_overhead_bytes;
    if (sequence.loader() != nullptr) return;
    sequence.for_each_piece(
        [&](const auto& piece) { bytes += run_bytes + size_in_memory(piece.content); });
    sequence.removals().for_each([&](ReplicaIndex, const auto&) { bytes += removal_bytes; });
  });
  return bytes;
}

bool has_garbage(const Node& node) {
  if (stores_removals(node)) return true;
  if (const Segments* segments = Segments::of(node)) {
    return node.awaits_prune || segments->has_garbage();
  }
  if (node.awaits_prune || !node.awaits_settling) return node.awaits_prune;
  bool has_removed = false;
  with_existing_sequence(node, [&](const auto& sequence) {
    sequence.for_each_piece([&](const auto& piece) { has_removed |= !piece.live; });
  });
  return has_removed;
}

std::string summary_key(std::string map_key) {
  map_key += '\0';
  return map_key;
}

Document::StoredCell summary_cell(std::string map_key, std::uint64_t live) {
  Document::StoredCell cell{summary_key(std::move(map_key)), {}};
  Writer(cell.bytes).varint(live);
  return cell;
}

Document::StoredCell RootSummary::cell() const {
  Document::StoredCell cell{summary_key({}), {}};
  Writer out(cell.bytes);
  for (const std::uint64_t word : {header.low, header.high, state.low, state.high, link}) {
    out.fixed64(word);
  }
  for (const std::uint64_t number :
       {live, touches, content_bytes, std::uint64_t{had_bounded_counter}, journal.first,
        journal.end, journal_middle, journal_keys, garbage.first, garbage.end}) {
    out.varint(number);
  }
  return cell;
}

RootSummary RootSummary::decode(std::string_view bytes) {
  RootSummary root;
  Reader in(bytes);
  for (std::uint64_t* word :
       {&root.header.low, &root.header.high, &root.state.low, &root.state.high, &root.link}) {
    *word = in.fixed64();
  }
  std::uint64_t had_bounded_counter = 0;
  for (std::uint64_t* number :
       {&root.live, &root.touches, &root.content_bytes, &had_bounded_counter, &root.journal.first,
        &root.journal.end, &root.journal_middle, &root.journal_keys, &root.garbage.first,
        &root.garbage.end}) {
    *number = in.varint_at_most(limits::sequence_max);
  }
  root.had_bounded_counter = had_bounded_counter != 0;
  const auto is_sound = [](EntryRange range) {
    return range.first > 0 && range.end - range.first <= queue_entries_max;
  };
  if (!in.ok() || !in.at_end() || !is_sound(root.journal) || !is_sound(root.garbage) ||
      root.journal_middle < root.journal.first || root.journal_middle > root.journal.end) {
    throw_corrupt("the root of the index cannot be parsed");
  }
  return root;
}

std::string JournalEntry::key(std::uint64_t number) { return entry_key('j', number); }

std::string JournalEntry::encoded() const {
  std::string encoded;
  Writer out(encoded);
  out.fixed64(previous_link);
  out.fixed64(header);
  out.varint(bytes);
  out.varint(advanced_from.size());
  for (const LocalDot& dot : advanced_from) {
    out.varint(dot.replica);
    out.varint(dot.sequence);
  }
  write_sorted_keys(keys, out);
  return encoded;
}

JournalEntry JournalEntry::decode(std::string_view bytes) {
  JournalEntry entry;
  Reader in(bytes);
  entry.previous_link = in.fixed64();
  entry.header = in.fixed64();
  entry.bytes = in.varint_at_most(limits::sequence_max);
  entry.advanced_from.resize(in.varint_at_most(in.remaining()));
  for (LocalDot& dot : entry.advanced_from) {
    dot.replica = static_cast<ReplicaIndex>(in.varint_at_most(UINT32_MAX));
    dot.sequence = in.varint();
  }
  entry.keys = read_sorted_keys(in);
  return entry;
}

std::string GarbageEntry::key(std::uint64_t number) { return entry_key('g', number); }

std::string GarbageEntry::encoded() const {
  std::string encoded;
  Writer out(encoded);
  clock.encode(out);
  write_sorted_keys(keys, out);
  return encoded;
}

GarbageEntry GarbageEntry::decode(std::string_view bytes) {
  Reader in(bytes);
  Result<Clock> clock = Clock::decode(in);
  if (!clock) throw_corrupt("an entry of the index cannot be parsed");
  return {*std::move(clock), read_sorted_keys(in)};
}

void GarbageEntry::append(const Clock& clock, std::vector<std::string> keys, EntryRange& queue,
                          StoredCells& out) {
  std::ranges::sort(keys);
  GarbageEntry entry{clock, {}};
  std::size_t weight = 0;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    weight += weight_of(entry.keys.emplace_back(std::move(keys[i])));
    if (weight < keys_max && i + 1 < keys.size()) continue;
    weight = 0;
    out.push_back({key(queue.end++), entry.encoded()});
    entry.keys.clear();
  }
}

}  // namespace rejoin
