// The units of a paged document (paging/pager.h): how much memory each takes, and what has changed
// since the last checkpoint. Every change of a cell is noted here, which never reads the source.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "index/checkpoint_index.h"
#include "index/pool_allocator.h"
#include "index/score_index.h"
#include "nodes/node_tree.h"

namespace rejoin {

class UnitTable {
 public:
  UnitTable(const UnitTable&) = delete;
  UnitTable& operator=(const UnitTable&) = delete;

  CheckpointIndex& index() { return index_; }
  ScoreIndex& scores() { return scores_; }
  const std::shared_ptr<CellSource>& source() const { return source_; }
  CellCache& cache() const { return *cache_; }
  bool has_unsaved() const { return !unsaved_.empty(); }

  void note_change(NodeIndex index);
  void note_deleted(const std::string& key);
  bool is_deleted(const std::string& key) const { return deleted_.contains(key); }
  void note_removal(NodeIndex index);  // before the tree removes an empty node
  void recount();                      // updates the CellCache

 protected:
  struct Size {
    std::size_t content = 0;
    std::size_t nodes = 0;
    bool has_segments = false;  // which the SegmentCache counts

    std::size_t bytes() const { return content + nodes * node_overhead_bytes; }
  };

  struct Unit {
    Size size;                   // when it was last measured; of a split map, without children
    std::uint32_t live = 0;      // at that time
    std::uint64_t saved_in = 0;  // the checkpoint that has its last change
    bool is_unsaved = false;
    bool is_queued = false;
  };

  using Units = std::unordered_map<NodeIndex, Unit, std::hash<NodeIndex>, std::equal_to<>,
                                   PoolAllocator<std::pair<const NodeIndex, Unit>>>;

  UnitTable(NodeTree& tree, const Writers& writers, const Paging& paging);
  ~UnitTable() = default;

  void resize(Unit& unit, Size size);

  NodeTree& tree_;
  const std::shared_ptr<CellSource> source_;
  std::shared_ptr<CellCache> cache_;
  CheckpointIndex index_;
  ScoreIndex scores_;

  Units units_;  // looked up, never iterated
  std::vector<NodeRef> unsaved_;
  // Cells that the source may still show, with the checkpoint that deletes each.
  std::map<std::string, std::uint64_t, std::less<>> deleted_;
  std::vector<std::string> deleted_summaries_;

  std::size_t resident_content_ = 0;
  std::size_t total_content_ = 0;
  std::size_t counted_bytes_ = 0;  // this document's share of CellCache::bytes
  std::size_t dropped_nodes_ = 0;  // since Pager::drop_stale_references()
};

}  // namespace rejoin
