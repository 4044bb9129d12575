// The duplicate takes over the copy's clock first, and then joins its cells in key order. Each cell
// is joined once, against `ours_`: the clock that the document has without the copy.
#include "host/copy_merge.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "copies/sequence_merge.h"
#include "deltas/delta_joiner.h"
#include "deltas/reinsertions.h"
#include "host/repair.h"
#include "index/partial_copy.h"
#include "nodes/node_paths.h"
#include "segments/segment_codec.h"
#include "segments/segments.h"
#include "types/view_access.h"

namespace rejoin {

namespace {

// The root's cell comes first, then the index, and then all other cells.
constexpr std::string_view first_index_key("\0", 1);
constexpr std::string_view first_child_key = "\1";
constexpr std::string_view end_of_keys = "\xff";
constexpr std::size_t loaded_bytes_per_byte = 2;

Store& store_in(const Document& document) { return *ViewAccess::store(document.root()); }

std::string end_of_subtree(const std::string& key) {
  return key.empty() ? std::string(end_of_keys) : key_after(key);
}

// Visits the cells from `from` up to `end`. If `bytes` run out before, `end` becomes the next key.
void scan_part(CellSource& source, const std::string& from, std::string& end, std::size_t& bytes,
               FunctionRef<void(std::string_view, std::string_view)> visit) {
  scan_without_segments(source, from, [&](std::string_view key, std::string_view content) {
    if (key >= end) return false;
    if (bytes == 0) {
      end = key;
      return false;
    }
    bytes -= std::min(bytes, node_overhead_bytes + key.size() + content.size());
    if (!is_index_key(key)) visit(key, content);
    return true;
  });
}

}  // namespace

std::string partial_copy_position(const Document& receiver) {
  Clock base;
  for (const KnownWriter& writer : store_in(receiver).writers) {
    if (writer.clock > 0) base.set(writer.id, writer.clock);
  }
  return PartialCopy::position(base, {});
}

class CopyMerge::Impl {
 public:
  Impl(StoredHeader header, std::optional<Clock> base, std::shared_ptr<CellSource> cells)
      : header_(std::move(header)),
        base_(std::move(base)),
        cells_(std::move(cells)),
        theirs_(header_.writers.clock()) {
    theirs_.join(header_.writers.retired());
    state_.scope = Delta::Scope::whole;
    state_.clock = header_.writers.clock();
    state_.retired = header_.writers.retired();
    state_.retired_hash = header_.writers.retired_hash();
  }

  const Delta& state() const { return state_; }
  bool is_complete() const { return !base_; }
  bool is_done() const { return is_done_; }
  Document& result() { return result_; }
  Rebase* rebase() { return rebase_.get(); }

  bool is_enough_for(const Document& document) const {
    return !base_ || (document.includes(*base_) && document.includes(header_.writers.retired()) &&
                      document.includes(header_.writers.floors.any));
  }

  bool has_followed(const Document& document) const { return ours_.includes(document.clock()); }

  void begin(const Document& document, Document duplicate, bool is_rebase,
             std::size_t removed_min) {
    removed_min_ = removed_min;
    result_ = std::move(duplicate);
    join_own(difference(document, result_));
    ours_ = document.clock_with_retired();
    std::erase_if(header_.removals, [&](const StoredHeader::Removal& removal) {
      return ours_.includes(header_.writers.to_dot(removal.dot));
    });
    std::ranges::stable_sort(header_.removals, {}, &StoredHeader::Removal::key);
    if (is_complete()) complete_.add({});
    for (const StoredHeader::Removal& removal : header_.removals) complete_.add(removal.key);
    is_examining_ = is_rebase;
    if (!is_rebase) return take_clocks();
    REJOIN_ASSERT(is_complete());
    rebase_ = std::make_unique<Rebase>(result_, state_, removed_min);
  }

  void advance(const Document& document, std::size_t bytes) {
    confirm_checkpoint(result_);
    evict(result_, SIZE_MAX);
    if (cursor_ < end_of_keys) {
      std::string end(cursor_.empty() ? first_index_key : end_of_keys);
      if (sequence_) end = cursor_ + '\0';
      is_examining_ ? examine(end, bytes) : join(end, bytes);
      if (cursor_ == first_index_key) cursor_ = first_child_key;
    }
    if (is_examining_ && cursor_ >= end_of_keys) {
      is_examining_ = false;
      cursor_.clear();
      take_clocks();
    }
    follow(document);
    is_done_ = cursor_ >= end_of_keys;
    if (is_done_ && rebase_) rebase_->note_joined();
  }

  StoredCells checkpoint() {
    StoredCells cells;
    result_.take_dirty([&](Document::StoredCell cell) {
      const auto stored = judged_.extract(cell.key);
      if (!stored || stored.mapped() != hash_bytes(cell.bytes)) cells.push_back(std::move(cell));
    });
    judged_.clear();
    // Without a header it can be neither opened nor copied: its clock is ahead of its cells.
    for (Document::StoredCell& cell : take_index_changes(result_, "", cells)) {
      cells.push_back(std::move(cell));
    }
    return cells;
  }

 private:
  // What one key of a part stands for.
  struct Item {
    std::string theirs;  // empty if the copy has no such cell
    std::vector<const StoredHeader::Removal*> removals;
  };
  using Part = std::map<std::string, Item, std::less<>>;

  Store& store() const { return store_in(result_); }
  CellSource& own_cells() const { return *store().pager->source(); }

  void take_clocks() {
    Writers::Floors floors = header_.writers.floors;
    if (!is_complete()) floors.any = floors.elements = {};
    DeltaJoiner(store()).take_clocks(state_, header_.writers.retired(), std::move(floors));
  }

  // ---- Following the document ----

  void join_own(const Delta& delta) {
    const Result<Applied> joined = result_.join(delta);
    if (!joined) throw LoadError(joined.error());
    REJOIN_ASSERT(*joined != Applied::missing);
  }

  // The duplicate's clock already includes the copy's writes, so it would ignore them here.
  void follow(const Document& document) {
    store().writers.take_identity(store_in(document).writers);
    if (has_followed(document)) return;
    const bool has_taken_theirs = std::ranges::any_of(theirs_, [&](const auto& entry) {
      const Sequence before = ours_.get(entry.first);
      return entry.second > before && document.seen(entry.first) > before;
    });
    if (has_taken_theirs || rebase_) {
      throw LoadError(make_error(ErrorCode::busy, "the space has changed during a merge"));
    }
    Delta delta = document.delta_since(ours_);
    delta.retired = document.retired();
    join_own(delta);
    ours_ = document.clock_with_retired();
  }

  // ---- Before a rebase ----

  void examine(std::string end, std::size_t bytes) {
    const Writers& writers = store().writers;
    const std::vector<Sequence> known = writers.dense(theirs_);
    std::vector<Path> unsent;
    scan_part(own_cells(), cursor_, end, bytes, [&](std::string_view key, std::string_view cell) {
      std::vector<Step> steps;
      if (has_writes_beyond(key, cell, writers, known) && decode_stored_key(key, steps)) {
        unsent.emplace_back(std::move(steps));
      }
    });
    rebase_->examine(unsent);
    cursor_ = std::move(end);
  }

  // ---- Joining ----

  // It may have keys beyond `end`, which it lowers to keep the part small.
  Part read_part(const std::string& from, std::string& end, std::size_t bytes) {
    Part part;
    complete_.forget_before(from);
    const std::vector<Sequence> known = header_.writers.dense(ours_);
    const auto& removals = header_.removals;
    auto removal = std::ranges::lower_bound(removals, from, {}, &StoredHeader::Removal::key);
    for (; removal != removals.end() && removal->key < end; ++removal) {
      if (part.size() > bytes / node_overhead_bytes && !part.contains(removal->key)) {
        end = removal->key;
      } else {
        part[removal->key].removals.push_back(&*removal);
      }
    }
    std::size_t bytes_left = bytes;
    scan_part(*cells_, from, end, bytes_left, [&](std::string_view key, std::string_view cell) {
      part[std::string(key)].theirs = cell;
      if (has_removals_beyond(cell, known)) complete_.add(std::string(key));
    });

    bytes_left = bytes;
    auto root = complete_.roots().upper_bound(from);
    if (complete_.contains(from)) --root;
    for (; root != complete_.roots().end() && *root < end; ++root) {
      const std::string limit = std::min(end, end_of_subtree(*root));
      std::string reached = limit;
      scan_part(own_cells(), std::max(from, *root), reached, bytes_left,
                [&](std::string_view key, std::string_view cell) {
                  part.try_emplace(std::string(key));
                  judged_.insert_or_assign(std::string(key), hash_bytes(cell));
                });
      if (reached < limit) end = reached;
    }
    return part;
  }

  void join(std::string end, std::size_t bytes) {
    const Part part = read_part(cursor_, end, bytes);
    numbers_.clear();
    for (const KnownWriter& writer : header_.writers) {
      numbers_.push_back(writer.clock == 0 ? Writers::none : store().writers.intern(writer.id));
    }
    const CellCache& cache = store().pager->cache();
    const std::size_t loaded_max = cache.loaded_bytes + loaded_bytes_per_byte * bytes;
    DeltaJoiner::Rebasing rebasing{removed_min_};
    DeltaJoiner joiner(store());
    joiner.begin_part(ours_, theirs_, rebase_ ? &rebasing : nullptr);
    Status joined;
    for (auto item = part.begin(); item != part.end() && item->first < end; ++item) {
      bool is_done = cache.loaded_bytes <= loaded_max;
      if (is_done) {
        joined = catch_load_error(
            [&] { is_done = join_item(joiner, item->first, item->second, bytes); });
      }
      if (!is_done || !joined) end = item->first;
    }
    cursor_ = std::move(end);
    joiner.end_part();
    for (const auto& [counter, replica] : rebasing.stale_parts)
      rebase_->note_stale_part(counter, replica);
    if (!joined) throw LoadError(joined.error());
  }

  // With the replica numbers of the duplicate.
  DecodedCell decode(std::string_view key, std::string_view bytes, std::vector<Step>& steps) const {
    DecodedCell cell;
    if (Status read = decode_stored_cell(key, bytes, header_.writers, steps, cell); !read) {
      throw LoadError(make_error(ErrorCode::malformed, "copy: " + read.error().message));
    }
    cell.sequence.pins.clear();  // as after a delta, they follow from the removals
    cell.for_each_dot([&](ReplicaIndex& replica, Sequence) { replica = numbers_[replica]; });
    return cell;
  }

  // Returns false if a long sequence needs more steps. After a failure, it may be called again.
  bool join_item(DeltaJoiner& joiner, const std::string& key, const Item& item, std::size_t bytes) {
    const Writers& theirs = header_.writers;
    std::vector<Step> steps;
    DecodedCell cell;
    if (!item.theirs.empty()) {
      cell = decode(key, item.theirs, steps);
    } else if (!decode_stored_key(key, steps)) {
      throw_corrupt("the key of a cell cannot be parsed");
    }
    const NodeIndex index = store().tree.find_or_create(Path(std::move(steps)));
    if (!has_added_removals_) {
      std::vector<StoredRemoval> removals = std::move(cell.subtree_removals);
      for (const StoredRemoval* removal : item.removals) {
        removals.push_back(*removal);
        removals.back().dot.replica = numbers_[removal->dot.replica];
      }
      for (auto& [dot, clock, keep_self] : removals) {
        if (ours_.includes(store().writers.to_dot(dot))) continue;
        joiner.join_in_part({dot, index, std::move(clock), keep_self}, theirs.retired(),
                            theirs.floors.forgotten);
      }
      has_added_removals_ = true;
    }
    bool has_all_elements = true;
    if (sequence_ || !cell.segments.empty() || Segments::of(store().tree.node(index)) != nullptr) {
      const SequenceMerge::Terms terms = terms_for(key, cell);
      if (!sequence_) begin_sequence(key, index, terms, std::move(cell));
      if (!sequence_->advance(store(), index, terms, bytes)) return false;
      cell = sequence_->rest(terms, store().pager->cache().load_bytes_max);
      has_all_elements = terms.is_complete && sequence_->leaves_elements();
    }
    joiner.join_in_part(index, cell, has_all_elements);
    sequence_.reset();
    has_added_removals_ = false;
    return true;
  }

  // ---- Long sequences ----

  SequenceMerge::Terms terms_for(const std::string& key, const DecodedCell& head) const {
    const Writers& writers = store().writers;
    const Writers& theirs = header_.writers;
    const bool has_floor =
        ours_.includes(theirs.floors.elements) && ours_.includes(theirs.retired());
    return {
        .ours = writers.dense(ours_),
        .theirs = writers.dense(theirs_),
        .collected = writers.dense(theirs.floors.elements),
        .removed = complete_.contains(key) ? removed_before_live(head) : std::vector<Sequence>(),
        .is_complete = head.segments.empty() || is_complete(),
        .may_have_settled = is_complete() && !has_floor,
        .is_rebase = rebase_ != nullptr,
        .removed_min = removed_min_};
  }

  // A partial copy lacks most segments of a sequence, so absence does not show what a subtree
  // removal has taken. But that is all of a writer's elements before its first live one.
  std::vector<Sequence> removed_before_live(const DecodedCell& head) const {
    std::vector<Sequence> removed = store().writers.dense(theirs_);
    for (const SegmentEntry& segment : head.segments) {
      for (const SegmentSummary::Writes& of : segment.summary.writes) {
        if (of.first_living == 0) continue;
        removed[of.replica] = std::min(removed[of.replica], of.first_living - 1);
      }
    }
    return removed;
  }

  void begin_sequence(const std::string& key, NodeIndex index, const SequenceMerge::Terms& terms,
                      DecodedCell head) {
    StoredSequence copy(std::move(head), [this, key](std::uint64_t number) {
      const std::string segment = segment_key(key, number);
      std::vector<Step> steps;
      return decode(segment, read_cell(*cells_, segment).value_or(""), steps);
    });
    const Node& node = store().tree.node(index);
    const SequenceMerge::Method method = SequenceMerge::choose(node, copy, terms);
    const bool needs_records = node.type == Type::log && !terms.is_complete;
    sequence_ = std::make_unique<SequenceMerge>(
        std::move(copy), method, terms, needs_records ? reinserted() : std::vector<ElementRange>());
  }

  // A rebase of 0.2.0 removes the old entries of a log only by its records.
  std::vector<ElementRange> reinserted() const {
    std::string prefix;
    Writer out(prefix);
    const Path map = Reinsertions::path();
    for (const Step& step : map.steps()) encode(step, out);
    std::vector<ElementRange> ranges;
    scan_without_segments(*cells_, prefix, [&](std::string_view key, std::string_view bytes) {
      if (!key.starts_with(prefix)) return false;
      std::vector<Step> steps;
      DecodedCell cell;
      if (!decode_stored_cell(key, bytes, header_.writers, steps, cell)) return true;
      const auto ids = Reinsertions::old_ids(steps.back().key, cell.entries);
      const Sequence seen = ids ? ours_.get(ids->first.replica) : 0;
      if (ids && ids->first.sequence <= seen) {
        ranges.push_back({store().writers.to_element(ids->first),
                          std::min(ids->count, seen - ids->first.sequence + 1)});
      }
      return true;
    });
    return ranges;
  }

  StoredHeader header_;              // after begin(), with only the new removals, sorted by key
  const std::optional<Clock> base_;  // of a partial copy
  const std::shared_ptr<CellSource> cells_;
  Clock theirs_;  // with retired ids, as is the next
  Clock ours_;
  Delta state_;
  Subtrees complete_;  // the copy has all of the sender's cells in these
  Document result_{ReplicaId()};
  std::unique_ptr<Rebase> rebase_;
  std::size_t removed_min_ = 0;
  std::vector<ReplicaIndex> numbers_;  // in the duplicate, by those of the copy
  // The hashes of the own cells that were read since the last checkpoint. Most stay as they are.
  std::map<std::string, StateHash> judged_;
  // Of the cell at the cursor, if its join has begun.
  std::unique_ptr<SequenceMerge> sequence_;
  bool has_added_removals_ = false;
  bool is_examining_ = false;
  bool is_done_ = false;
  std::string cursor_;  // the cells before it are examined, or joined
};

CopyMerge::CopyMerge(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

CopyMerge::~CopyMerge() = default;

Result<std::unique_ptr<CopyMerge>> CopyMerge::create(std::string_view header,
                                                     std::string_view position,
                                                     std::shared_ptr<CellSource> cells) {
  Result<StoredHeader> decoded = StoredHeader::decode(header);
  if (!decoded) return make_error(ErrorCode::malformed, "copy: " + decoded.error().message);
  return std::unique_ptr<CopyMerge>(new CopyMerge(std::make_unique<Impl>(
      *std::move(decoded), PartialCopy::take_base(position), std::move(cells))));
}

const Delta& CopyMerge::state() const { return impl_->state(); }
bool CopyMerge::is_complete() const { return impl_->is_complete(); }
bool CopyMerge::is_done() const { return impl_->is_done(); }
StoredCells CopyMerge::checkpoint() { return impl_->checkpoint(); }
Document& CopyMerge::result() { return impl_->result(); }
Rebase* CopyMerge::rebase() { return impl_->rebase(); }

bool CopyMerge::is_enough_for(const Document& document) const {
  return impl_->is_enough_for(document);
}

bool CopyMerge::has_followed(const Document& document) const {
  return impl_->has_followed(document);
}

Status CopyMerge::begin(const Document& document, Document duplicate, bool is_rebase,
                        std::size_t removed_min) {
  return catch_load_error(
      [&] { impl_->begin(document, std::move(duplicate), is_rebase, removed_min); });
}

Status CopyMerge::advance(const Document& document, std::size_t bytes) {
  return catch_load_error([&] { impl_->advance(document, std::max<std::size_t>(bytes, 1)); });
}

}  // namespace rejoin
