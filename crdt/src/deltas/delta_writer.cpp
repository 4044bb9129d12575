#include "deltas/delta_writer.h"

#include <algorithm>
#include <bit>
#include <map>
#include <span>
#include <string_view>
#include <utility>

#include "cells/packing.h"
#include "formats/cell_codec.h"
#include "nodes/node_paths.h"
#include "rejoin/crdt/limits.h"
#include "state/subtree_remover.h"

namespace rejoin {

namespace {

// Removals times retired ids. The receiver of a delta needs 24 bytes for each.
constexpr std::size_t added_clock_entries_max = 1U << 20;

std::size_t content_bytes(std::string_view text) { return text.size(); }

std::size_t content_bytes(std::span<const Value> values) {
  std::size_t bytes = 0;
  for (const Value& value : values) bytes += 10 + value.contents().size();
  return bytes;
}

}  // namespace

// Of a delta, or of a part of one: its replicas are numbered in the order in which it names them.
class DeltaWriter::BodyWriter {
 public:
  explicit BodyWriter(const Writers& writers) : writers_(writers), numbers_(writers.size(), 0) {}
  BodyWriter(const BodyWriter&) = delete;
  BodyWriter& operator=(const BodyWriter&) = delete;

  Writer& out() { return out_; }
  std::uint64_t number(ReplicaIndex r) {
    if (numbers_[r] == 0) {
      table_.push_back(writers_.id(r));
      numbers_[r] = static_cast<std::uint32_t>(table_.size());
    }
    return numbers_[r] - 1;
  }
  void clock(const Clock& clock) {
    out_.varint(clock.size());
    for (const auto& [id, sequence] : clock) entry(id, sequence);
  }
  // What is forgotten, as where it is less than the delta's clock.
  void floor(const Clock& floor, const Clock& clock) {
    if (floor.empty()) return out_.varint(0);
    std::vector<ReplicaId> lower;
    for (const auto& [id, sequence] : clock) {
      if (floor.get(id) < sequence) lower.push_back(id);
    }
    out_.varint(1 + lower.size());
    for (const ReplicaId& id : lower) entry(id, floor.get(id));
  }
  std::string finish() const {
    std::string plain;
    Writer body(plain);
    body.varint(table_.size());
    for (const ReplicaId& id : table_) body.replica(id);
    body.raw(bytes_);
    return packed(plain);
  }

 private:
  std::uint64_t number(const ReplicaId& id) {
    if (const ReplicaIndex r = writers_.find(id); r != Writers::none) return number(r);
    const auto [found, is_new] = other_numbers_.try_emplace(id, table_.size());
    if (is_new) table_.push_back(id);
    return found->second;
  }
  void entry(const ReplicaId& id, Sequence sequence) {
    out_.varint(number(id));
    out_.varint(sequence);
  }

  const Writers& writers_;
  std::string bytes_;
  Writer out_{bytes_};
  std::vector<ReplicaId> table_;
  std::vector<std::uint32_t> numbers_;                // by replica index; 0: none yet
  std::map<ReplicaId, std::uint64_t> other_numbers_;  // of retired ids without an index
};

// A subtree removal also removes the evidence that entries below it had been overwritten. A peer
// that still has such an entry drops it only if the removal's clock lists its writer. The clock may
// omit retired ids, so a delta is possible only if completed_clock() can add them.
bool DeltaWriter::tells_since(const Clock& base, Delta::Scope scope) const {
  if (!base.includes(writers_.floors.any)) return false;
  if (cells_.removals().empty()) return true;
  std::vector<ReplicaId> required;
  for (const Clock* ids : {&base, &writers_.retired()}) {
    for (const auto& [id, sequence] : *ids) {
      // Ids without any data here can be far larger than the state. A reconciliation adds them
      // anyway, because it would otherwise restart after every removal.
      const bool is_worth_adding =
          scope == Delta::Scope::cells || writers_.find(id) != Writers::none;
      if (!is_worth_adding || !may_omit(id, writers_.retired(), writers_.floors.forgotten)) {
        required.push_back(id);
      }
    }
  }
  std::size_t added = 0;
  for (const auto& [number, removal] : cells_.removals()) {
    const Dot dot = writers_.to_dot(removal.dot);
    // The peer has all writes of retired ids.
    if (writers_[removal.dot.replica].retired || base.includes(dot)) continue;
    for (const ReplicaId& id : required) {
      if (removal.clock.get(id) == 0 && id != dot.replica) return false;
    }
    added += writers_.retired().size();
  }
  return scope == Delta::Scope::cells || added <= added_clock_entries_max;
}

// All writes of a retired id are here, so those before its first one in the subtree are gone.
Clock DeltaWriter::completed_clock(const SubtreeRemoval& removal) const {
  if (writers_.retired().empty()) return removal.clock;
  const std::vector<Sequence> firsts =
      first_removable_writes(tree_, writers_, removal.node, removal.keep_self);
  Clock clock;
  for (const auto& [id, last] : writers_.retired()) {
    if (!may_omit(id, writers_.retired(), writers_.floors.forgotten)) continue;
    const ReplicaIndex r = writers_.find(id);
    clock.set(id, r == Writers::none || firsts[r] == 0 ? last : firsts[r] - 1);
  }
  for (const auto& [id, sequence] : removal.clock) clock.set(id, sequence);
  return clock;
}

Clock DeltaWriter::base_of(const Clock& base) const {
  Clock known = base;
  known.meet(writers_.clock());
  return known;
}

std::size_t DeltaWriter::since_bytes_estimate(const Clock& reported) const {
  if (!tells_since(reported)) return bytes_estimate(std::vector<Sequence>(writers_.size(), 0));
  const std::vector<Sequence> since = writers_.dense_with_retired(base_of(reported));
  std::size_t bytes = bytes_estimate(since);
  for (const auto& [number, removal] : cells_.removals()) {
    if (removal.dot.sequence > since[removal.dot.replica]) bytes += 8 * writers_.retired().size();
  }
  return bytes;
}

std::size_t DeltaWriter::whole_bytes_estimate() const {
  return bytes_estimate(std::vector<Sequence>(writers_.size(), 0)) + 24 * writers_.retired().size();
}

std::vector<NodeIndex> DeltaWriter::touched_since(const std::vector<Sequence>& since) const {
  std::vector<NodeIndex> nodes = written_.touched_since(since);
  if (pager_ == nullptr || pager_->is_indexed_since(since)) return nodes;
  std::ranges::copy(pager_->load_since(since), std::back_inserter(nodes));
  std::sort(nodes.begin(), nodes.end());
  nodes.erase(std::unique(nodes.begin(), nodes.end()), nodes.end());
  return nodes;
}

std::size_t DeltaWriter::bytes_estimate(const std::vector<Sequence>& since) const {
  std::size_t bytes = 64;
  // An estimate loads nothing.
  const bool needs_loads = pager_ && pager_->has_evicted() && !pager_->is_indexed_since(since);
  if (needs_loads) bytes += pager_->backlog_bytes(since, pager_->total_bytes());
  for (NodeIndex index : needs_loads ? written_.touched_since(since) : touched_since(since)) {
    const Node& n = tree_.node(index);
    bytes += 8 + n.key.contents().size();
    if (const auto* counters = std::get_if<CounterEntries>(&n.cell)) {
      bytes += counters->size() * 24;
    } else {
      for (const Entry& e : std::get<Entries>(n.cell)) bytes += 20 + e.value.contents().size();
    }
    with_existing_sequence(n, [&](const auto& sequence) {
      sequence.for_each_stub([&](const SegmentSummary& stub) {
        if (!stub.has_element_within(since)) bytes += stub.bytes;
      });
      sequence.for_each_resident_piece_since(since, [&](const auto& piece) {
        bytes += 16 + content_bytes(piece.content) + (piece.holder ? piece.count * 24 : 0);
      });
      sequence.removals().for_each_since(since, [&](ReplicaIndex, const auto&) { bytes += 12; });
    });
  }
  for (const auto& [number, removal] : cells_.removals()) bytes += 32 + removal.clock.size() * 8;
  return bytes + writers_.size() * 16 +
         (writers_.floors.forgotten.size() + writers_.floors.any.size()) * 12;
}

Delta DeltaWriter::begun(Delta::Scope scope, bool with_retired) const {
  Delta delta;
  delta.scope = scope;
  delta.clock = writers_.clock();
  delta.retired_hash = writers_.retired_hash();
  if (with_retired) delta.retired = writers_.retired();
  return delta;
}

Delta DeltaWriter::since(const Clock& base) const {
  if (!tells_since(base)) return whole(false);
  Delta delta = begun(Delta::Scope::since, false);
  delta.base = base_of(base);
  const std::vector<Sequence> since = writers_.dense_with_retired(delta.base);
  std::vector<NodeIndex> nodes = touched_since(since);
  if (pager_ != nullptr && !tells_since(base)) return whole(false);  // with the loaded removals
  encode_body(delta, std::move(nodes), since, since, {}, {});
  return delta;
}

Delta DeltaWriter::whole(bool with_retired) const {
  Delta delta = begun(Delta::Scope::whole, with_retired);
  const std::vector<Sequence> none(writers_.size(), 0);
  encode_body(delta, touched_since(none), none, none, writers_.floors.any,
              writers_.floors.elements);
  return delta;
}

void DeltaWriter::encode_body(Delta& delta, std::vector<NodeIndex> nodes,
                              const std::vector<Sequence>& since,
                              const std::vector<Sequence>& removed_since, const Clock& floor,
                              const Clock& element_floor) const {
  BodyWriter body(writers_);
  std::vector<const SubtreeRemoval*> removals;
  for (const auto& [number, removal] : cells_.removals()) {
    if (removal.dot.sequence > removed_since[removal.dot.replica]) removals.push_back(&removal);
  }
  body.floor(floor, delta.clock);
  body.floor(element_floor, delta.clock);
  body.clock(writers_.floors.forgotten);
  body.out().varint(removals.size());
  std::vector<NodeIndex> previous;
  for (const SubtreeRemoval* removal : removals) {
    encode_node_path(tree_, removal->node, previous, body.out());
    body.out().varint(body.number(removal->dot.replica));
    body.out().varint(removal->dot.sequence);
    body.out().u8(removal->keep_self ? 1 : 0);
    body.clock(delta.scope == Delta::Scope::whole ? removal->clock : completed_clock(*removal));
  }
  sort_for_paths(tree_, nodes);
  encode_cells(nodes, since, false, body);
  delta.cells = removals.size() + nodes.size();
  delta.body = body.finish();
}

void DeltaWriter::encode_cells(const std::vector<NodeIndex>& nodes,
                               const std::vector<Sequence>& since, bool alike,
                               BodyWriter& body) const {
  body.out().varint(nodes.size());
  std::string columns[5];
  Writer paths(columns[0]), shapes(columns[1]), ids(columns[2]), times(columns[3]),
      contents(columns[4]);
  CellWriters cell{shapes, ids, times, contents, {}};
  const Numbering number = [&](ReplicaIndex r) { return body.number(r); };
  std::vector<NodeIndex> previous;
  for (const NodeIndex index : nodes) {
    encode_delta_path(tree_, index, previous, paths);
    encode_cell(tree_.node(index), writers_, &since, number, cell, alike);
  }
  for (const std::string& column : columns) body.out().bytes(column);
}

Delta DeltaWriter::whole_in_parts(std::size_t part_bytes) const {
  const std::vector<Sequence> none(writers_.size(), 0);
  std::vector<NodeIndex> nodes = touched_since(none);
  Delta delta = begun(Delta::Scope::whole, true);
  delta.partition = partition(part_bytes);
  std::vector<std::vector<NodeIndex>> cut(delta.partition.count);
  for (const NodeIndex index : nodes) cut[part_of(index, delta.partition)].push_back(index);
  const std::size_t cells = std::exchange(nodes, {}).size();
  // The first has what is not told cell by cell.
  encode_body(delta, {}, none, none, writers_.floors.any, writers_.floors.elements);
  delta.cells += cells;
  std::vector<std::string> bodies{std::exchange(delta.body, {})};
  for (std::vector<NodeIndex>& part : cut) bodies.push_back(encode_part(std::exchange(part, {})));
  std::size_t size = 0;
  for (const std::string& body : bodies) {
    delta.parts.push_back(Delta::Part::of(body));
    size += body.size();
  }
  // They may be most of the memory there is: none is kept twice, and a header finds room.
  constexpr std::size_t entry_bytes_max = 32;
  delta.body.reserve(size + 1024 +
                     entry_bytes_max *
                         (writers_.clock().size() + writers_.retired().size() + bodies.size()));
  for (std::string& body : bodies) delta.body += std::exchange(body, {});
  return delta;
}

std::vector<std::string> DeltaWriter::parts(const Partition& partition,
                                            const std::vector<std::uint32_t>& numbers) const {
  std::vector<std::vector<NodeIndex>> cut(partition.count);
  std::vector<char> wanted(partition.count, 0);
  for (const std::uint32_t number : numbers) {
    if (number < partition.count) wanted[number] = 1;
  }
  for (const NodeIndex index : touched_since(std::vector<Sequence>(writers_.size(), 0))) {
    const std::uint32_t number = part_of(index, partition);
    if (wanted[number]) cut[number].push_back(index);
  }
  std::vector<std::string> parts;
  for (const std::uint32_t number : numbers) {
    parts.push_back(number < partition.count ? encode_part(std::exchange(cut[number], {}))
                                             : std::string());
  }
  return parts;
}

// As deep as it takes to tell many more places apart than there are to be parts.
Partition DeltaWriter::partition(std::size_t part_bytes) const {
  constexpr std::size_t places_a_part = 16;
  Partition partition;
  // A power of two, so that others who cut their states mostly cut them alike.
  const std::size_t parts =
      std::bit_floor(whole_bytes_estimate() / std::max<std::size_t>(part_bytes, 1));
  partition.count =
      static_cast<std::uint32_t>(std::clamp<std::size_t>(parts, 1, Partition::count_max));
  std::size_t at_depth[limits::path_depth_max + 1] = {};
  tree_.for_each([&](NodeIndex index) { ++at_depth[tree_.depth_of(index)]; });
  for (std::size_t places = 0; partition.depth < limits::path_depth_max; ++partition.depth) {
    places += at_depth[partition.depth];
    if (places >= places_a_part * partition.count) break;
  }
  return partition;
}

std::uint32_t DeltaWriter::part_of(NodeIndex index, const Partition& partition) const {
  for (std::size_t depth = tree_.depth_of(index); depth > partition.depth; --depth) {
    index = tree_.node(index).parent;
  }
  const std::uint64_t place = tree_.node(index).path_hash.high >> 32;
  return static_cast<std::uint32_t>(place * partition.count >> 32);
}

std::string DeltaWriter::encode_part(std::vector<NodeIndex> nodes) const {
  std::sort(nodes.begin(), nodes.end(),
            [this](NodeIndex a, NodeIndex b) { return path_less(tree_, a, b); });
  BodyWriter body(writers_);
  for (int i = 0; i < 4; ++i) body.out().varint(0);  // floors, what is forgotten, removals
  encode_cells(nodes, std::vector<Sequence>(writers_.size(), 0), true, body);
  return body.finish();
}

std::vector<Document::CellHash> DeltaWriter::cell_hashes(std::uint64_t seed) const {
  std::vector<Document::CellHash> cells;
  const auto add = [&](NodeIndex index) {
    const StateHash content = cells_.content_hash(index);
    if (content == StateHash{}) return;
    const StateHash& place = tree_.node(index).path_hash;
    std::string bytes;
    Writer out(bytes);
    for (const std::uint64_t word : {place.low, place.high, content.low, content.high}) {
      out.fixed64(word);
    }
    cells.push_back({place.low, hash_bytes(bytes, seed).low});
  };
  if (pager_ != nullptr && pager_->has_evicted()) {
    pager_->load_matching(NodeTree::root, [&](NodeIndex index) {
      add(index);
      return false;
    });
  } else {
    tree_.for_each(add);
  }
  return cells;
}

std::optional<Delta> DeltaWriter::of_cells(const std::vector<std::uint64_t>& places,
                                           std::uint64_t comparison, const Clock& compared,
                                           bool with_retired) const {
  if (!tells_since(compared, Delta::Scope::cells)) return std::nullopt;
  Delta delta = begun(Delta::Scope::cells, with_retired);
  delta.comparison = comparison;
  const std::vector<Sequence> since = writers_.dense_with_retired(compared);
  std::vector<NodeIndex> nodes = touched_since(since);
  if (pager_ != nullptr && !tells_since(compared, Delta::Scope::cells)) return std::nullopt;
  if (pager_ != nullptr && pager_->has_evicted()) {
    std::vector<std::uint64_t> sorted = places;
    std::ranges::sort(sorted);
    pager_->load_matching(NodeTree::root, [&](NodeIndex index) {
      return std::ranges::binary_search(sorted, tree_.node(index).path_hash.low);
    });
  }
  const std::vector<NodeIndex> differing = tree_.nodes_at(places);
  nodes.insert(nodes.end(), differing.begin(), differing.end());
  std::sort(nodes.begin(), nodes.end());
  nodes.erase(std::unique(nodes.begin(), nodes.end()), nodes.end());
  // Of removals in cells that differ no more the receiver hears nothing, not even of those that are
  // remembered here: it cannot pass them on.
  encode_body(delta, std::move(nodes), std::vector<Sequence>(writers_.size(), 0), since, compared,
              compared);
  return delta;
}

}  // namespace rejoin
