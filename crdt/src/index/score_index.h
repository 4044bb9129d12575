// The members of split sorted sets in the order of their ranks, as index cells
// (docs/internals/larger-than-memory.md#sorted-sets). Memory holds the changes since the last
// durable checkpoint, and for a few sets the number of members in each of a bounded list of ranges.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "host/paging.h"
#include "nodes/node_tree.h"
#include "rejoin/crdt/types/sorted_set.h"
#include "values/function_ref.h"
#include "writers/writers.h"

namespace rejoin {

class ScoreIndex {
 public:
  static constexpr std::string_view prefix{"\0o", 2};  // of all keys

  // `cache` is the owner's pointer, which may come to name another cache.
  ScoreIndex(const NodeTree& tree, const Writers& writers, CellSource& source,
             const std::shared_ptr<CellCache>& cache)
      : tree_(tree), writers_(writers), source_(source), cache_(cache) {}

  // Of a node whose parent is a sorted set; unset if it is no live member.
  static std::optional<Document::StoredCell> cell_of(const NodeTree& tree, const Writers& writers,
                                                     NodeIndex member);

  // ---- For the children of a split sorted set. These never read the source ----
  void note_loaded(NodeIndex member);
  void update(NodeIndex member);
  void note_gone(NodeIndex member) { indexed_.erase(member); }  // after its last update()

  void save(StoredCells& index_cells);
  void confirm();  // the source shows what save() returned

  // ---- Reading, after all changed members were updated. These throw LoadError ----
  std::size_t size(NodeIndex set);
  // The members before a place; without a member, before or after all with that score.
  std::size_t rank(NodeIndex set, const ScoredMember& place);
  std::size_t rank(NodeIndex set, double score, bool is_after);
  std::vector<ScoredMember> range(NodeIndex set, std::size_t first, std::size_t last);
  bool has_read(NodeIndex set) const;

 private:
  struct Change {
    std::string bytes;  // empty if it is erased
    bool is_saved = false;
  };
  struct Bucket {
    std::string first;  // it ends where the next begins
    std::size_t count = 0;
  };
  struct Directory {
    std::vector<Bucket> buckets;
    std::size_t bucket_size = 0;  // one is divided when it has four times as many
  };

  void change(const std::string& key, std::string bytes, int count);
  void scan(const std::string& from, const CellSource::Visitor& visit) const;
  Directory& directory_of(NodeIndex set);
  void divide(Directory& directory, std::size_t bucket) const;
  std::size_t rank_of(NodeIndex set, const std::string& key);

  const NodeTree& tree_;
  const Writers& writers_;
  CellSource& source_;
  const std::shared_ptr<CellCache>& cache_;
  std::unordered_map<NodeIndex, double> indexed_;  // of resident members; never iterated
  std::map<std::string, Change, std::less<>> changes_;
  std::map<std::string, Directory, std::less<>> directories_;  // by the prefix of a set's keys
};

}  // namespace rejoin
