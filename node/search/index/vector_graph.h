// An HNSW graph (hnswlib) over the vectors of an index file. It is only in memory, holds 8 bits of
// each number, and proposes candidates whose exact scores come from the file.
//
// Many equal or nearly equal nodes would link only to each other, and a search that reached them
// could not leave. Such vectors therefore form a group, which is one node.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace rejoin::node::search {

// The bytes that the graphs of a node may still take.
using GraphBudget = std::atomic<std::int64_t>;

// Rows are those of the file's table of vectors; one may hold several. Not thread-safe.
class VectorGraph {
 public:
  struct Neighbour {
    std::int64_t row;
    float score_max;  // the estimated similarity plus a margin for quantization
  };

  VectorGraph(std::size_t dimensions, GraphBudget& budget);
  ~VectorGraph();
  VectorGraph(const VectorGraph&) = delete;
  VectorGraph& operator=(const VectorGraph&) = delete;

  // Rows must be added in ascending order. Returns false if the budget has no room.
  bool add(std::int64_t row, std::span<const float> vectors);
  void remove(std::int64_t row);
  void clear();

  std::int64_t last_row() const { return last_row_; }  // later rows are not in the graph
  std::size_t size() const { return entries_.size() - removed_; }
  // About the `count` nearest vectors, nearest first, and then all that quantization cannot tell
  // from the last of them.
  std::vector<Neighbour> nearest(std::span<const float> query, std::size_t count) const;

 private:
  class Hnsw;
  using Code = std::vector<std::int8_t>;
  // One vector. The first of a group is its leader, whose position labels the group's node.
  struct Entry {
    std::int64_t row;
    Code code;  // empty in a leader, because the node has it
    float unit;
    std::uint32_t leader;
    std::uint32_t next = 0;     // in the group; 0 ends the list
    std::uint32_t members = 0;  // in a leader: how many are not removed
    bool is_removed = false;
  };

  bool reserve(std::size_t count);
  void add_vector(std::int64_t row, Code code);
  std::optional<std::uint32_t> leader_for(const Code& code) const;

  const std::size_t dimensions_;
  GraphBudget& budget_;
  std::int64_t reserved_ = 0;
  std::int64_t last_row_ = 0;
  std::unique_ptr<Hnsw> hnsw_;
  std::deque<Entry> entries_;  // sorted by row
  std::size_t removed_ = 0;
};

}  // namespace rejoin::node::search
