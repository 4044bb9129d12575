#include "segments/segments.h"

#include <algorithm>
#include <set>
#include <utility>

#include "formats/cell_source.h"
#include "segments/segment_codec.h"
#include "segments/summaries.h"

namespace rejoin {

namespace {

constexpr std::size_t segment_overhead_bytes = 600;  // with its summary and its leaf
constexpr std::uint8_t segment_depth_max = 64;
constexpr std::size_t streamed_segments_max = 64;

std::size_t bytes_when_loaded(const Segment& segment) {
  return segment.is_directory ? 0 : segment.summary.bytes;
}

bool overlap(ElementRange a, ElementRange b) { return a.id < b.end() && b.id < a.end(); }

// The stub whose summary includes the lowest of some ids, and among equals the narrowest range.
struct Candidate {
  ElementRange ids;
  std::set<const Segment*> rejected = {};
  Segment* stub = nullptr;
  std::pair<ElementId, std::uint64_t> rank = {};

  void search(Segment& segment) {
    const auto& ranges = segment.summary.elements;
    const auto range = std::ranges::find_if(ranges, [&](auto one) { return overlap(one, ids); });
    if (range == ranges.end()) return;
    for (const auto& child : segment.children) search(*child);
    const std::pair own(std::max(range->id, ids.id), range->count);
    if (segment.is_loaded || rejected.contains(&segment) || (stub != nullptr && rank <= own))
      return;
    stub = &segment;
    rank = own;
  }
};

}  // namespace

Segments::Segments(SegmentCache& cache, Node& node, std::string key)
    : cache_(cache),
      key_(std::move(key)),
      type_(node.type),
      place_(cache.sequences_.insert(cache.sequences_.end(), this)) {
  if (type_ == Type::text) {
    text_ = &sequence_of<std::string>(node);
  } else {
    list_ = &sequence_of<std::vector<Value>>(node);
  }
  root_.is_directory = true;
}

Segments::~Segments() {
  count(0, 0);
  cache_.sequences_.erase(place_);
}

Segments* Segments::of(const Node& node) {
  SegmentLoader* loader = nullptr;
  with_existing_sequence(node, [&](const auto& sequence) { loader = sequence.loader(); });
  return static_cast<Segments*>(loader);
}

void Segments::open(SegmentCache& cache, Node& node, std::string key, DecodedCell& head) {
  auto owned = std::make_unique<Segments>(cache, node, std::move(key));
  Segments& self = *owned;
  Summarizer summary;
  for (const SegmentEntry& entry : head.segments) summary.add(entry.summary);
  self.root_.summary = std::move(summary).finish();
  self.last_number_ = head.last_segment;
  self.with_tree([&](auto& sequence) {
    sequence.attach(std::move(owned), self.root_);
    adopt_children(self.root_, std::move(head.segments));
    sequence.expand(self.root_);
    sequence.removals().note_all(std::move(head.sequence.removals));
    for (const ElementPin& pin : head.sequence.pins) sequence.removals().pin(pin);
    self.recount();
    // A list knows all of its moves.
    sequence.load_where([](const SegmentSummary& stub) { return stub.outline.has_moves; });
  });
}

Segments& Segments::begin(SegmentCache& cache, Node& node, std::string key) {
  auto owned = std::make_unique<Segments>(cache, node, std::move(key));
  Segments& self = *owned;
  Segment& all = *self.root_.children.emplace_back(std::make_unique<Segment>());
  self.root_.is_loaded = all.is_loaded = all.is_changed = true;
  self.with_tree([&](auto& sequence) { sequence.attach(std::move(owned), all); });
  return self;
}

std::vector<std::string> Segments::dissolve() {
  REJOIN_ASSERT(!is_partial());
  for_each(root_, [&](const Segment& segment) { retire(segment); });
  std::vector<std::string> keys;
  keys.reserve(retired_.size());
  for (const std::uint64_t number : retired_) keys.push_back(segment_key(key_, number));
  cache_.saved_.removed += root_.summary.bytes;
  with_tree([](auto& sequence) { sequence.detach(); });
  return keys;
}

bool Segments::has_garbage() const {
  const Outline& outline = root_.summary.outline;
  return outline.has_garbage && outline.counts.live < outline.counts.total;
}

// ---- The segments in memory ----

void Segments::for_each(Segment& top, FunctionRef<void(Segment&)> visit) {
  visit(top);
  for (const auto& child : top.children) for_each(*child, visit);
}

void Segments::count(std::size_t bytes, std::size_t stubs) {
  CellCache& cells = *cache_.paging_.cache;
  const std::size_t more = bytes - std::exchange(bytes_, bytes);  // modulo 2^64
  cache_.bytes_ += more;
  cells.bytes += more;
  const bool was_partial = is_partial();
  stubs_ = stubs;
  if (was_partial == is_partial()) return;
  for (std::size_t* partial : {&cache_.partial_sequences_, &cells.partial_maps}) {
    *partial = was_partial ? *partial - 1 : *partial + 1;
  }
}

void Segments::recount() {
  std::size_t bytes = 0;
  std::size_t stubs = 0;
  for_each(root_, [&](const Segment& segment) {
    bytes += segment_overhead_bytes + (segment.is_loaded ? bytes_when_loaded(segment) : 0);
    stubs += segment.is_loaded ? 0 : 1;
  });
  count(bytes, stubs);
}

void Segments::lay_out() {
  std::vector<Segment*> segments;
  for_each(root_, [&](Segment& segment) {
    if (!segment.is_loaded || !segment.is_directory) segments.push_back(&segment);
  });
  with_tree([&](auto& sequence) { sequence.lay_out(segments); });
}

Segments::RemovalsBySegment Segments::distribute_removals() const {
  RemovalsBySegment removals;
  with_tree([&](const auto& sequence) {
    sequence.removals().for_each([&](ReplicaIndex replica, const SequenceRemoval& removal) {
      sequence.for_each_segment_of({removal.first(), removal.count},
                                   [&](const Segment* segment, ElementRange part) {
                                     removals[segment].emplace_back(replica, removal.of(part));
                                   });
    });
  });
  return removals;
}

// Removals are pruned without a change to their elements.
void Segments::note_pruning(Segment& segment, const RemovalsBySegment& removals) {
  const auto own = removals.find(&segment);
  segment.is_changed |=
      segment.removals != (own == removals.end() ? 0 : count_removed(own->second));
}

// ---- Loading ----

DecodedCell Segments::read(const Segment& stub) const {
  const CellCache& cells = *cache_.paging_.cache;
  try {
    if (cache_.mode_ == SegmentCache::Mode::limited &&
        cells.loaded_bytes + bytes_when_loaded(stub) > cells.load_bytes_max) {
      throw LoadError(too_much_to_load(cells.load_bytes_max));
    }
    const std::string key = segment_key(key_, stub.number);
    const std::optional<std::string> bytes = read_cell(*cache_.paging_.source, key);
    if (!bytes) throw_corrupt("a segment of a sequence is missing");
    std::vector<Step> steps;
    DecodedCell cell;
    if (Status decoded = decode_stored_cell(key, *bytes, cache_.writers_, steps, cell); !decoded) {
      throw LoadError(decoded.error());
    }
    Summarizer summary;
    summary.add(cell.sequence);
    for (const SegmentEntry& entry : cell.segments) summary.add(entry.summary);
    bool is_valid = std::move(summary).finish().outline == stub.summary.outline &&
                    cell.segments.empty() != stub.is_directory && stub.depth < segment_depth_max;
    std::vector<ElementRange> ids;
    for (const DecodedSequence::Piece& piece : cell.sequence.pieces) {
      ids.push_back({piece.id, piece.count});
      with_tree([&](const auto& sequence) {
        is_valid &= sequence.absent_in_memory(piece.id, piece.count) == piece.count;
      });
    }
    std::ranges::sort(ids, {}, &ElementRange::id);
    if (!is_valid || std::ranges::adjacent_find(ids, overlap) != ids.end()) {
      throw_corrupt("a segment of a sequence does not match its directory");
    }
    return cell;
  } catch (const LoadError&) {
    REJOIN_ASSERT(cache_.mode_ != SegmentCache::Mode::preloaded);
    cache_.memos_.invalidate_in_use();
    throw;
  }
}

void Segments::adopt_children(Segment& directory, std::vector<SegmentEntry> entries) {
  directory.is_loaded = true;
  for (SegmentEntry& entry : entries) {
    Segment& child = *directory.children.emplace_back(std::make_unique<Segment>());
    static_cast<SegmentEntry&>(child) = std::move(entry);
    child.depth = static_cast<std::uint8_t>(directory.depth + 1);
  }
}

void Segments::install(Segment& stub, DecodedCell cell) {
  adopt_children(stub, std::move(cell.segments));
  DecodedSequence& stored = cell.sequence;
  stub.removals = count_removed(stored.removals);
  with_tree([&]<class Tree>(Tree& sequence) {
    if (stub.is_directory) return sequence.expand(stub);
    std::vector<typename Tree::Piece> pieces;
    pieces.reserve(stored.pieces.size());
    for (const auto& piece : stored.pieces) pieces.push_back(stored.view<Tree>(piece));
    sequence.fill(stub, pieces);
    sequence.removals().note_all(std::move(stored.removals));
  });
  for (const DecodedSequence::Piece& piece : stored.pieces) {
    for (std::uint64_t i = 0; piece.holder && i < piece.count; ++i) {
      const ListSequence::Holder& holder = stored.holders[piece.holders + i];
      piece.live ? list_->count_in(piece.id.plus(i), holder)
                 : list_->note_dropped(piece.id.plus(i), holder.element);
    }
  }

  const std::size_t bytes = bytes_when_loaded(stub) + stub.children.size() * segment_overhead_bytes;
  count(bytes_ + bytes, stubs_ - 1 + stub.children.size());
  CellCache& cells = *cache_.paging_.cache;
  cells.loaded_bytes += bytes;
  ++cells.loads;
  if (cache_.mode_ == SegmentCache::Mode::streaming && !stub.is_directory) streamed_bytes_ += bytes;
  cache_.sequences_.splice(cache_.sequences_.end(), cache_.sequences_, place_);
}

void Segments::load(Segment& stub) {
  if (!cache_.exclude_readers() || !stub.is_loaded) install(stub, read(stub));
}

bool Segments::load_lowest(ElementRange ids) {
  if (ids.id.is_boundary()) return false;
  for (Candidate best{ids};; best.rejected.insert(std::exchange(best.stub, nullptr))) {
    best.search(root_);
    if (best.stub == nullptr) return false;
    if (cache_.exclude_readers()) return true;  // another reader may have loaded it
    DecodedCell cell = read(*best.stub);
    const auto is_wanted = [&](const auto& piece) { return overlap({piece.id, piece.count}, ids); };
    if (cache_.mode_ != SegmentCache::Mode::streaming || best.stub->is_directory ||
        std::ranges::any_of(cell.sequence.pieces, is_wanted)) {
      install(*best.stub, std::move(cell));
      return true;
    }
  }
}

// ---- Evicting ----

bool Segments::is_evictable(const Segment& segment) const {
  return segment.is_loaded && !segment.is_changed && segment.saved_in <= cache_.durable_ &&
         !segment.summary.outline.has_moves && &segment != &root_;
}

void Segments::unload_directories(Segment& directory) {
  bool has_loaded = false;
  for (const auto& child : directory.children) {
    if (child->is_directory) unload_directories(*child);
    has_loaded |= child->is_loaded;
  }
  if (has_loaded || !is_evictable(directory)) return;
  directory.children = Children();
  directory.is_loaded = false;
}

std::size_t Segments::evict_where(FunctionRef<bool(const Segment&)> is_chosen) {
  std::vector<Segment*> chosen;
  for_each(root_, [&](Segment& segment) {
    const bool has_loaded_child = std::ranges::any_of(segment.children, &Segment::is_loaded);
    if (!has_loaded_child && is_evictable(segment) && is_chosen(segment))
      chosen.push_back(&segment);
  });
  if (chosen.empty()) return 0;
  RemovalsBySegment removals = distribute_removals();
  for (Segment* segment : chosen) {
    if (segment->is_directory) continue;
    note_pruning(*segment, removals);
    segment->is_loaded = segment->is_changed;
  }
  SequenceRemovals kept = std::move(removals[nullptr]);
  for_each(root_, [&](const Segment& segment) {
    const auto own = removals.find(&segment);
    if (own == removals.end() || !segment.is_loaded) return;
    kept.insert(kept.end(), own->second.begin(), own->second.end());
  });
  with_tree([&](auto& sequence) {
    sequence.removals().clear_removals();
    sequence.removals().note_all(std::move(kept));
  });
  unload_directories(root_);
  lay_out();
  const std::size_t before = bytes_;
  recount();
  ++cache_.paging_.cache->evictions;
  return before - bytes_;
}

std::size_t Segments::evict() {
  streamed_bytes_ = 0;
  return evict_where([](const Segment&) { return true; });
}

// Only garbage collection reads them, and every checkpoint would visit their removals.
void Segments::evict_removed() {
  constexpr std::size_t tolerated_fraction = 4;
  const auto is_removed = [](const Segment& one) { return one.summary.outline.counts.live == 0; };
  std::size_t bytes = 0;
  for_each(root_, [&](const Segment& segment) {
    if (is_evictable(segment) && is_removed(segment)) bytes += bytes_when_loaded(segment);
  });
  if (bytes > std::max(bytes_ / tolerated_fraction, cache_.unsegmented_bytes_max())) {
    evict_where(is_removed);
  }
}

void Segments::relieve() {
  if (cache_.mode_ != SegmentCache::Mode::streaming || cache_.are_readers_waiting() ||
      streamed_bytes_ <= streamed_segments_max * cache_.segment_bytes()) {
    return;
  }
  std::size_t& loaded = cache_.paging_.cache->loaded_bytes;
  loaded -= std::min(loaded, evict());
}

// ---- The cache ----

SegmentCache::Scope::Scope(SegmentCache* cache, Mode mode) : cache_(cache) {
  if (cache_ != nullptr) before_ = std::exchange(cache_->mode_, mode);
}

SegmentCache::Scope::~Scope() {
  if (cache_ != nullptr) cache_->mode_ = before_;
}

SegmentCache::SegmentCache(Paging paging, const Writers& writers, Memos& memos)
    : paging_(std::move(paging)), writers_(writers), memos_(memos) {}

bool SegmentCache::exclude_readers() const {
  ReadGate* gate = paging_.cache->gate;
  return gate != nullptr && gate->exclude_others();
}

bool SegmentCache::are_readers_waiting() const {
  ReadGate* gate = paging_.cache->gate;
  return gate != nullptr && gate->are_others_waiting();
}

std::size_t SegmentCache::unsegmented_bytes_max() const {
  constexpr std::size_t bytes_min = 512;  // so that a segment has room for a run
  return std::max(paging_.cache->unit_bytes_max, bytes_min);
}

std::size_t SegmentCache::evict(std::size_t bytes) {
  std::size_t evicted = 0;
  for (std::size_t left = sequences_.size(); left > 0 && evicted < bytes; --left) {
    evicted += sequences_.front()->evict();
    sequences_.splice(sequences_.end(), sequences_, sequences_.begin());
  }
  return evicted;
}

void SegmentCache::confirm(std::uint64_t checkpoint) {
  durable_ = checkpoint;
  for (Segments* sequence : sequences_) {
    if (sequence->saved_in() == checkpoint) sequence->evict_removed();
  }
}

SegmentCache::Saved SegmentCache::take_saved() { return std::exchange(saved_, {}); }

}  // namespace rejoin
