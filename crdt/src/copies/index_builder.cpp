// Builds the index for cells that were stored without one, in a single pass over them.
#include "index/index_cells.h"
#include "index/score_index.h"
#include "nodes/node_paths.h"
#include "rejoin/crdt/reserved.h"
#include "segments/segments.h"
#include "state/state.h"
#include "state/stored_form.h"

namespace rejoin {

namespace {

constexpr std::size_t indexed_bytes_per_part = 1u << 20;

// The length of the leading steps of `key` that lead through maps and sets to the first other type.
// Cells that share them depend on each other, and are verified together.
std::size_t group_length(std::string_view key) {
  std::size_t at = 0;
  while (const std::size_t length = step_length(key.substr(at))) {
    const auto type = static_cast<Type>(key[at]);
    at += length;
    if (!can_split(type)) break;
  }
  return at;
}

class IndexBuilder {
 public:
  IndexBuilder(std::string_view header, const Paging& paging) : header_(header), paging_(paging) {
    root_.link = hash_bytes(header).low;
  }

  bool is_done() const { return is_done_; }
  std::size_t cells_in_part() const { return cells_in_part_; }
  const StateHash& hash() const { return root_.state; }

  // Returns index cells for the next part of the source.
  StoredCells next_part() {
    State part{ReplicaId()};
    if (Status loaded = load_writers(part, header_); !loaded) throw LoadError(loaded.error());
    part.segments.emplace(paging_, part.writers, part.memos);
    const SegmentCache::Scope streaming(&*part.segments, SegmentCache::Mode::streaming);
    std::vector<std::string> garbage;
    const StoredCells cells = read_part();
    cells_in_part_ = cells.size();
    WriteIndex::NewItems items;
    for (const auto& [key, bytes] : cells) {
      if (Status placed = place_cell(part, key, bytes, items); !placed)
        throw LoadError(placed.error());
    }
    NodeIndex last_member = no_node;
    for (const auto& [key, bytes] : cells) {
      if (add_cell(part, key)) garbage.push_back(key);
      add_score(part, key, last_member);
    }
    if (Status whole = check_orphans(part); !whole) throw LoadError(whole.error());
    root_.state += part.cells.hash;
    root_.live += part.tree.node(NodeTree::root).live;
    root_.touches += part.cells.touch_count();
    root_.had_bounded_counter |= part.tree.had_bounded_counter();
    GarbageEntry::append(part.writers.clock(), std::move(garbage), root_.garbage, out_);
    add_expiries(part.expiries.index());
    if (is_done_) {
      while (!maps_.empty()) close_map();
      root_.header = RootSummary::hash_of(header_, is_expiry_map_split_);
      if (is_expiry_map_split_) out_.push_back(ExpiryIndex::writes_cell(expiry_writes_));
      out_.push_back(root_.cell());
    }
    return std::exchange(out_, {});
  }

 private:
  // A map or set above the current cell.
  struct OpenMap {
    std::string key;
    Type type;
    std::uint64_t live = 0;
    std::size_t bytes = 0;
    bool has_children = false;
    StoredCells scores = {};  // they are stored only if it turns out to be split
  };

  bool is_split(const OpenMap& map) const {
    return map.has_children && map.bytes > unsplit_bytes_max(map.type, *paging_.cache);
  }

  // Their index is stored only if their map turns out to be split.
  void add_expiries(ExpiryIndex& of_part) {
    expiry_writes_.join(of_part.writes());
    of_part.save(expiry_cells_);
    if (!is_expiry_map_split_) return;
    for (Document::StoredCell& cell : std::exchange(expiry_cells_, {})) {
      out_.push_back(std::move(cell));
    }
  }

  StoredCells read_part() {
    StoredCells cells;
    std::size_t bytes = 0;
    is_done_ = true;
    scan_without_segments(
        *paging_.source, std::string(cursor_), [&](std::string_view key, std::string_view content) {
          const std::string_view group = key.substr(0, group_length(key));
          const bool is_in_group =
              !group.empty() && !cells.empty() && cells.back().key.starts_with(group);
          if (bytes >= indexed_bytes_per_part && !is_in_group) {
            cursor_ = key;
            is_done_ = false;
            return false;
          }
          if (is_index_key(key)) {
            out_.push_back({std::string(key), {}});  // of an outdated index
            bytes += key.size() + sizeof(Document::StoredCell);
            return true;
          }
          cells.push_back({std::string(key), std::string(content)});
          bytes += content.size() + node_overhead_bytes;
          return true;
        });
    return cells;
  }

  // Returns whether the cell has garbage.
  bool add_cell(State& part, const std::string& key) {
    std::vector<Step> steps;
    decode_stored_key(key, steps);
    const bool is_of_expiries = !steps.empty() && steps.front() == Step{Type::map, expiry_map};
    const NodeIndex index = part.tree.find(Path(std::move(steps)));
    const Node& node = part.tree.node(index);
    std::size_t content = content_size(node);
    if (Segments* segments = Segments::of(node)) {
      content += segments->summary().bytes;
      with_existing_sequence(node, [&](const auto& sequence) {
        part.cells.hash += sequence.hash(part.cells.context_of(index));
      });
      segments->evict();
    }
    root_.content_bytes += content;

    while (!maps_.empty() && !key.starts_with(maps_.back().key)) close_map();
    for (std::size_t at = maps_.empty() ? 0 : maps_.back().key.size();
         at < key.size() && can_split(static_cast<Type>(key[at]));) {
      const auto type = static_cast<Type>(key[at]);
      at += step_length(std::string_view(key).substr(at));
      maps_.push_back({key.substr(0, at), type});
    }
    for (OpenMap& map : maps_) {
      map.live += part.tree.is_live(node) ? 1 : 0;
      map.bytes += content + node_overhead_bytes;
      map.has_children |= map.key.size() < key.size();
    }
    is_expiry_map_split_ |= is_of_expiries && is_split(maps_.front());
    return has_garbage(node);
  }

  // After add_cell(). A member has up to two cells.
  void add_score(const State& part, std::string_view key, NodeIndex& last_member) {
    if (maps_.empty() || maps_.back().type != Type::sorted_set || key == maps_.back().key) return;
    OpenMap& set = maps_.back();
    std::vector<Step> steps;
    decode_stored_key(key.substr(0, group_length(key)), steps);
    const NodeIndex member = part.tree.find(Path(std::move(steps)));
    if (std::exchange(last_member, member) != member) {
      if (auto cell = ScoreIndex::cell_of(part.tree, part.writers, member))
        set.scores.push_back(*std::move(cell));
    }
    if (is_split(set)) {
      for (auto& cell : std::exchange(set.scores, {})) out_.push_back(std::move(cell));
    }
  }

  void close_map() {
    OpenMap& map = maps_.back();
    if (is_split(map)) out_.push_back(summary_cell(std::move(map.key), map.live));
    maps_.pop_back();
  }

  const std::string_view header_;
  const Paging& paging_;
  RootSummary root_;
  std::vector<OpenMap> maps_;
  bool is_expiry_map_split_ = false;
  StoredCells expiry_cells_;
  Clock expiry_writes_;
  std::string cursor_;
  bool is_done_ = false;
  std::size_t cells_in_part_ = 0;
  StoredCells out_;
};

}  // namespace

Status build_index(std::string_view header, const std::optional<StateHash>& hash,
                   const Paging& paging, const WriteIndexPart& write) {
  for (IndexBuilder builder(header, paging); !builder.is_done();) {
    StoredCells cells;
    if (Status built = catch_load_error([&] { cells = builder.next_part(); }); !built) return built;
    if (builder.is_done() && hash && builder.hash() != *hash) {
      return make_error(ErrorCode::corrupt, "its cells hash to " + builder.hash().to_string() +
                                                ", but the checkpoint recorded the state hash " +
                                                hash->to_string());
    }
    if (Status written = write(std::move(cells), builder.cells_in_part()); !written) return written;
  }
  return {};
}

}  // namespace rejoin
