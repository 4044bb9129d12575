// An HNSW graph (hnswlib) over the vectors of an index file. It is only in memory, holds 8 bits of
// each number, and proposes candidates whose exact scores come from the file.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

namespace rejoin::node::search {

// The bytes that the graphs of a node may still take.
using GraphBudget = std::atomic<std::int64_t>;

// Rows are those of the file's table of vectors; one may hold several. Not thread-safe.
class VectorGraph {
 public:
  VectorGraph(std::size_t dimensions, GraphBudget& budget);
  ~VectorGraph();
  VectorGraph(const VectorGraph&) = delete;
  VectorGraph& operator=(const VectorGraph&) = delete;

  // Rows must be added in ascending order. Returns false if the budget has no room.
  bool add(std::int64_t row, std::span<const float> vectors);
  void remove(std::int64_t row);
  void clear();

  std::int64_t last_row() const { return last_row_; }  // later rows are not in the graph
  std::size_t size() const;
  // The rows of about the `count` nearest vectors, nearest first.
  std::vector<std::int64_t> nearest(std::span<const float> query, std::size_t count) const;

 private:
  class Hnsw;
  bool reserve(std::size_t count);

  const std::size_t dimensions_;
  GraphBudget& budget_;
  std::int64_t reserved_ = 0;
  std::int64_t last_row_ = 0;
  std::unique_ptr<Hnsw> hnsw_;
};

}  // namespace rejoin::node::search
