#include "search/index/vector_graph.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <fstream>
#include <mutex>
#include <stdexcept>
#include <string>
#include <unordered_map>
#include <utility>

// An application may link another version of hnswlib, so ours gets a namespace of its own. Its
// vectorized distances, which we do not use, would define global functions.
#define NO_MANUAL_VECTORIZATION
#define hnswlib rejoin_hnswlib
#include <hnswlib/hnswlib.h>
#undef hnswlib

namespace rejoin::node::search {
namespace {

constexpr std::size_t graph_links = 16;
constexpr std::size_t graph_build_candidates = 100;
constexpr std::size_t graph_fixed_bytes = 65536 * sizeof(std::mutex);  // hnswlib's locks
constexpr std::size_t graph_node_bytes = 256;                          // links, lock and label
constexpr int label_row_shift = 24;

// A float, and the numbers as multiples of it.
std::vector<std::int8_t> quantized(std::span<const float> vector, std::size_t bytes) {
  float largest = 0;
  for (const float number : vector) largest = std::max(largest, std::abs(number));
  const float unit = largest / 127;
  std::vector<std::int8_t> code(bytes);
  std::memcpy(code.data(), &unit, sizeof unit);
  for (std::size_t i = 0; unit > 0 && i < vector.size(); ++i) {
    code[sizeof unit + i] = static_cast<std::int8_t>(std::lrint(vector[i] / unit));
  }
  return code;
}

float quantized_distance(const void* a, const void* b, const void* bytes) {
  const auto* left = static_cast<const std::int8_t*>(a);
  const auto* right = static_cast<const std::int8_t*>(b);
  const std::size_t end = *static_cast<const std::size_t*>(bytes);
  std::int32_t product = 0;
  for (std::size_t i = sizeof(float); i < end; ++i) product += left[i] * right[i];
  float left_unit = 0;
  float right_unit = 0;
  std::memcpy(&left_unit, left, sizeof(float));
  std::memcpy(&right_unit, right, sizeof(float));
  return 1 - static_cast<float>(product) * left_unit * right_unit;
}

// hnswlib stores its links after the data, so that must be a multiple of their size.
std::size_t code_bytes(std::size_t dimensions) { return sizeof(float) + (dimensions + 3) / 4 * 4; }

std::size_t label_of(std::int64_t row, std::size_t number) {
  return static_cast<std::size_t>(row) << label_row_shift | number;
}

}  // namespace

class VectorGraph::Hnsw : public rejoin_hnswlib::SpaceInterface<float> {
 public:
  Hnsw(std::size_t dimensions, std::size_t capacity)
      : bytes(code_bytes(dimensions)), graph(this, capacity, graph_links, graph_build_candidates) {}

  std::size_t get_data_size() override { return bytes; }
  rejoin_hnswlib::DISTFUNC<float> get_dist_func() override { return quantized_distance; }
  void* get_dist_func_param() override { return &bytes; }

  std::size_t bytes;
  rejoin_hnswlib::HierarchicalNSW<float> graph;
};

VectorGraph::VectorGraph(std::size_t dimensions, GraphBudget& budget)
    : dimensions_(dimensions), budget_(budget) {}

VectorGraph::~VectorGraph() { clear(); }

void VectorGraph::clear() {
  hnsw_.reset();
  budget_ += std::exchange(reserved_, 0);
  last_row_ = 0;
}

std::size_t VectorGraph::size() const {
  return hnsw_ ? hnsw_->graph.cur_element_count - hnsw_->graph.num_deleted_ : 0;
}

bool VectorGraph::reserve(std::size_t count) {
  const std::size_t used = hnsw_ ? hnsw_->graph.cur_element_count : 0;
  if (hnsw_ && used + count <= hnsw_->graph.max_elements_) return true;
  const std::size_t capacity = used + count + std::max<std::size_t>(1024, used / 8);
  const auto bytes = static_cast<std::int64_t>(
      graph_fixed_bytes + capacity * (graph_node_bytes + code_bytes(dimensions_)));
  if (bytes - reserved_ > budget_) return false;
  budget_ -= bytes - std::exchange(reserved_, bytes);
  if (hnsw_) {
    hnsw_->graph.resizeIndex(capacity);
  } else {
    hnsw_ = std::make_unique<Hnsw>(dimensions_, capacity);
  }
  return true;
}

bool VectorGraph::add(std::int64_t row, std::span<const float> vectors) {
  const std::size_t count = vectors.size() / dimensions_;
  if (!reserve(count)) return false;
  for (std::size_t i = 0; i < count; ++i) {
    const auto code = quantized(vectors.subspan(i * dimensions_, dimensions_), hnsw_->bytes);
    hnsw_->graph.addPoint(code.data(), label_of(row, i));
  }
  last_row_ = row;
  return true;
}

void VectorGraph::remove(std::int64_t row) {
  if (!hnsw_) return;
  auto& graph = hnsw_->graph;
  for (std::size_t i = 0; graph.label_lookup_.contains(label_of(row, i)); ++i) {
    graph.markDelete(label_of(row, i));
  }
  if (graph.num_deleted_ > size()) clear();  // removed nodes are only marked
}

std::vector<std::int64_t> VectorGraph::nearest(std::span<const float> query,
                                               std::size_t count) const {
  if (!hnsw_) return {};
  auto found = hnsw_->graph.searchKnn(quantized(query, hnsw_->bytes).data(), count);
  std::vector<std::int64_t> rows(found.size());
  for (; !found.empty(); found.pop()) {
    rows[found.size() - 1] = static_cast<std::int64_t>(found.top().second >> label_row_shift);
  }
  return rows;
}

}  // namespace rejoin::node::search
