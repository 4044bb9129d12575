// Loads and evicts the subtrees of a paged document (docs/internals/larger-than-memory.md).
//
// The root, and each large map or set below maps, is split: each of its children is a unit, which
// is loaded and evicted as a whole. A split map with evicted children is partial. The state hash
// and the counts of live cells and tombstones always include what is evicted.
#pragma once

#include <bitset>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "index/unit_table.h"
#include "state/state.h"
#include "values/function_ref.h"

namespace rejoin {

// Appends the cells of the unit at `key` to `cells`, up to its summary if it is a split map, and
// adds their memory to `bytes`. `limit_exceeded` if that comes to more than `bytes_max`.
Status read_unit(ScanFrom scan, std::string_view key, StoredCells& cells, std::size_t& bytes,
                 std::size_t bytes_max);

// Stored keys sort by type first, so each type of a name takes its own lookup. A partial map
// therefore remembers which types its stored children have.
using TypeSet = std::bitset<32>;
Result<TypeSet> read_stored_types(ScanFrom scan, std::string_view map);

// Functions that load throw LoadError, and leave the state unchanged.
class Pager final : public ChildLoader, public UnitTable {
 public:
  Pager(State& state, const Paging& paging);
  ~Pager() override;
  Pager(const Pager&) = delete;
  Pager& operator=(const Pager&) = delete;

  void count_in(std::shared_ptr<CellCache> cache) {
    segments_.count_in(cache);
    cache_ = std::move(cache);
  }
  bool exclude_readers() const override {
    return cache_->gate != nullptr && cache_->gate->exclude_others();
  }
  bool has_evicted() const { return partial_maps_ > 0 || segments_.has_stubs(); }
  std::size_t resident_bytes() const { return counted_bytes_ + segments_.bytes(); }
  std::size_t total_bytes() const;

  // ---- Loading (pager.cpp) ----

  // Call it when the writers of `header` have been decoded. `root` must describe that header.
  void open(const RootSummary& root, std::string_view header);
  void preload();

  NodeIndex load_child(NodeIndex parent, Type type, const Value& key) override;
  void load_name(NodeIndex parent, const Value& key) override;
  void load_children(NodeIndex parent) override;
  void load_children_of_type(NodeIndex parent, Type type);
  void load_below(NodeIndex index);
  // The same, but of sequences only the elements that a removal with this clock takes.
  void load_for_removal(NodeIndex index, const std::vector<Sequence>& clock);
  // The first stored child of a split node whose key is not less than `from`, and its key.
  std::optional<std::pair<Step, std::string>> stored_child(NodeIndex parent,
                                                           std::string_view from) const;
  // The node of a stored key; no_node if there is none, or if it is an index key.
  NodeIndex load_key(std::string_view key);
  // Shows every node at and below `index` to `is_wanted`. A unit that was evicted stays in memory
  // only if one of its nodes is wanted.
  bool load_matching(NodeIndex index, FunctionRef<bool(NodeIndex)> is_wanted);
  void visit_evicted(NodeIndex parent, std::string_view from,
                     FunctionRef<bool(std::string_view)> is_end,
                     FunctionRef<void(NodeIndex)> visit) override;

  // For a Prefetch: the keys of the first units on a path that must be read from the source.
  struct Evicted {
    std::vector<std::string> units;
    std::optional<std::string> unsurveyed_map;  // their parent, if its stored types are unknown
  };
  Evicted first_evicted(std::span<const Step> steps, bool of_all_types);
  void note_stored_types(const std::string& map, TypeSet types);
  // Builds that unit from cells that were read since the last durable checkpoint, if it is still
  // evicted. Returns whether it is a split map.
  bool install(const std::string& key, const StoredCells& cells);

  // The write index has no items for loaded cells. Their writes are all within this clock.
  Sequence unindexed(ReplicaIndex replica) const;
  bool is_indexed_since(const std::vector<Sequence>& since) const;
  // Loads the cells with writes beyond `since` that the write index may lack.
  std::vector<NodeIndex> load_since(const std::vector<Sequence>& since);
  // An estimate of the checkpointed cells with such writes. Stops counting beyond `enough`.
  std::size_t backlog_bytes(const std::vector<Sequence>& since, std::size_t enough);

  // ---- Checkpoints and eviction (eviction.cpp) ----

  void note_renumbering();  // numbers of replicas were freed
  StoredCells checkpoint(const std::string& header, const StoredCells& dirty_cells);
  void confirm_checkpoint();
  std::size_t evict(std::size_t bytes);

 private:
  // The types of a name that the source lacks.
  struct Absence {
    NodeRef parent;
    Value key;
    TypeSet types;
  };

  StoredCells read_unit(const std::string& key) const;
  // The key of the first stored child of a map at or after `from`.
  std::optional<std::string> next_child(const std::string& parent_key, std::string_view from) const;
  void for_each_stored_child(NodeIndex parent, FunctionRef<void(const Step&)> visit) const;
  NodeIndex load(NodeIndex parent, const Step& step);
  void load_below(NodeIndex index, FunctionRef<bool(const SegmentSummary&)> is_wanted);
  NodeIndex add_unit(NodeIndex parent, const Step& step,
                     std::span<const Document::StoredCell> cells);
  Status build(NodeIndex top, std::span<const Document::StoredCell> cells);
  NodeIndex find_resident(std::span<const Step> steps) const;
  // The types of a name in a partial map that only the source can rule out.
  TypeSet unread_types(NodeIndex parent, const Value& key) const;
  void note_name_loaded(NodeIndex parent, const Value& key);
  void visit_briefly(NodeIndex parent, const Step& step, FunctionRef<void(NodeIndex)> visit);
  bool has_deleted_below(std::string_view key) const;
  [[noreturn]] void fail(Error error) const;
  void set_partial(NodeIndex map, bool is_partial);
  std::optional<Absence>& absence_slot(NodeIndex parent, const Value& key);
  void note_absent(NodeIndex parent, const Step& step);
  void forget_absence(const Node& node);
  bool is_known_absent(NodeIndex parent, const Step& step) const;

  bool is_unindexed_expiry_map(NodeIndex parent, const Step& step) const;
  Size measure(NodeIndex top) const;
  void save_unit(NodeIndex top, StoredCells& summaries);
  void remove_vacant_maps();
  void enqueue(NodeIndex top);
  enum class Pin : std::uint8_t { none, until_reported, until_changed };
  Pin pin_of(NodeIndex index) const;
  void evict_units(std::size_t bytes);
  void unload(NodeIndex top);
  void drop_nodes(NodeIndex index);
  void drop_stale_references();

  State& state_;
  SegmentCache& segments_;

  std::deque<NodeRef> queue_;                            // candidates for eviction, in CLOCK order
  std::vector<NodeRef> saving_;                          // in the pending checkpoint
  std::vector<std::optional<Absence>> absent_;           // a direct-mapped cache
  std::unordered_map<NodeIndex, TypeSet> stored_types_;  // of partial maps; looked up only
  // A host looks for the root's reserved children after every change, which must not need the disk.
  std::vector<Step> absent_reserved_;
  bool are_reserved_resident_ = true;
  // By the path hash of a map: no evicted child with a lesser name is live. A queue that is kept in
  // a map would otherwise pass all of its tombstones on every read.
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::string> first_live_names_;
  std::vector<Sequence> unindexed_;  // by replica number

  std::size_t partial_maps_ = 0;
  StateHash loaded_hash_;  // of all cells that were loaded
  bool is_building_ = false;
  std::vector<NodeRef>* loaded_in_visit_ = nullptr;
};

}  // namespace rejoin
