#include "search/index/vector_graph.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <fstream>
#include <functional>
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
constexpr std::size_t graph_node_bytes = 240;                          // links, lock and label
constexpr std::size_t group_search_candidates = 16;
constexpr std::size_t cluster_probes = 8;
// Distances are 1 - cosine similarity.
constexpr float group_distance_max = 0.01F;  // from the leader
constexpr float cluster_distance_max = 0.05F;

// A float, and the numbers as multiples of it. The result has length 1, so that equal vectors have
// distance 0 despite rounding.
std::vector<std::int8_t> quantized(std::span<const float> vector, std::size_t bytes) {
  float largest = 0;
  for (const float number : vector) largest = std::max(largest, std::abs(number));
  std::vector<std::int8_t> code(bytes);
  if (largest == 0) return code;
  std::int32_t squares = 0;
  for (std::size_t i = 0; i < vector.size(); ++i) {
    const auto multiple = static_cast<std::int8_t>(std::lrint(vector[i] / largest * 127));
    code[sizeof(float) + i] = multiple;
    squares += multiple * multiple;
  }
  const float unit = 1 / std::sqrt(static_cast<float>(squares));
  std::memcpy(code.data(), &unit, sizeof unit);
  return code;
}

float unit_of(const void* code) {
  float unit = 0;
  std::memcpy(&unit, code, sizeof unit);
  return unit;
}

float quantized_distance(const void* a, const void* b, const void* bytes) {
  const auto* left = static_cast<const std::int8_t*>(a);
  const auto* right = static_cast<const std::int8_t*>(b);
  const std::size_t end = *static_cast<const std::size_t*>(bytes);
  std::int32_t product = 0;
  for (std::size_t i = sizeof(float); i < end; ++i) product += left[i] * right[i];
  return 1 - static_cast<float>(product) * unit_of(a) * unit_of(b);
}

// hnswlib stores its links after the data, so that must be a multiple of their size.
std::size_t code_bytes(std::size_t dimensions) { return sizeof(float) + (dimensions + 3) / 4 * 4; }

}  // namespace

class VectorGraph::Hnsw : public rejoin_hnswlib::SpaceInterface<float> {
 public:
  using Found = std::pair<float, std::size_t>;

  Hnsw(std::size_t dimensions, std::size_t capacity)
      : bytes(code_bytes(dimensions)), graph(this, capacity, graph_links, graph_build_candidates) {}

  std::size_t get_data_size() override { return bytes; }
  rejoin_hnswlib::DISTFUNC<float> get_dist_func() override { return quantized_distance; }
  void* get_dist_func_param() override { return &bytes; }

  // The distances and labels of at least `count` near nodes, farthest first. A cluster that is just
  // too wide to be one group can fill the list and hide its own members and what lies behind it,
  // so the search widens until it does not end in one.
  std::vector<Found> search(const void* code, std::size_t count) const {
    for (;; count *= 4) {
      std::vector<Found> nodes;
      for (auto found = graph.searchKnn(code, count); !found.empty(); found.pop()) {
        nodes.push_back(found.top());
      }
      if (nodes.size() < count || !ends_in_cluster(nodes)) return nodes;
    }
  }

  std::size_t bytes;
  rejoin_hnswlib::HierarchicalNSW<float> graph;

 private:
  bool ends_in_cluster(const std::vector<Found>& nodes) const {
    const auto code_of = [&](const Found& node) {
      return graph.getDataByInternalId(graph.label_lookup_.at(node.second));
    };
    for (std::size_t i = 1; i < std::min(nodes.size(), cluster_probes); ++i) {
      const float distance = quantized_distance(code_of(nodes[0]), code_of(nodes[i]), &bytes);
      if (distance < cluster_distance_max) return true;
    }
    return false;
  }
};

VectorGraph::VectorGraph(std::size_t dimensions, GraphBudget& budget)
    : dimensions_(dimensions), budget_(budget) {}

VectorGraph::~VectorGraph() { clear(); }

void VectorGraph::clear() {
  hnsw_.reset();
  entries_.clear();
  entries_.shrink_to_fit();
  budget_ += std::exchange(reserved_, 0);
  last_row_ = 0;
  removed_ = 0;
}

// Makes room for `count` vectors, whether they become nodes or join groups.
bool VectorGraph::reserve(std::size_t count) {
  const std::size_t nodes = hnsw_ ? std::size_t{hnsw_->graph.cur_element_count} : 0;
  std::size_t capacity = hnsw_ ? hnsw_->graph.max_elements_ : 0;
  if (nodes + count > capacity) capacity = nodes + count + std::max<std::size_t>(1024, nodes / 8);
  const std::size_t entries = entries_.size() + count;
  const auto bytes = static_cast<std::int64_t>(
      graph_fixed_bytes + capacity * graph_node_bytes + entries * sizeof(Entry) +
      (capacity + entries - nodes) * code_bytes(dimensions_));
  if (bytes - reserved_ > budget_) return false;
  budget_ -= bytes - reserved_;
  reserved_ = bytes;
  if (!hnsw_) hnsw_ = std::make_unique<Hnsw>(dimensions_, capacity);
  if (capacity > hnsw_->graph.max_elements_) hnsw_->graph.resizeIndex(capacity);
  return true;
}

bool VectorGraph::add(std::int64_t row, std::span<const float> vectors) {
  if (!reserve(vectors.size() / dimensions_)) return false;
  for (std::size_t at = 0; at < vectors.size(); at += dimensions_) {
    add_vector(row, quantized(vectors.subspan(at, dimensions_), hnsw_->bytes));
  }
  last_row_ = row;
  return true;
}

void VectorGraph::add_vector(std::int64_t row, Code code) {
  const auto position = static_cast<std::uint32_t>(entries_.size());
  const std::uint32_t leader = leader_for(code).value_or(position);
  Entry& entry = entries_.emplace_back(Entry{row, {}, unit_of(code.data()), leader});
  ++entries_[leader].members;
  if (leader == position) {
    hnsw_->graph.addPoint(code.data(), position);
  } else {
    entry.code = std::move(code);
    entry.next = std::exchange(entries_[leader].next, position);
  }
}

std::optional<std::uint32_t> VectorGraph::leader_for(const Code& code) const {
  auto found = hnsw_->graph.searchKnn(code.data(), group_search_candidates);
  while (found.size() > 1) found.pop();
  if (found.empty() || found.top().first > group_distance_max) return std::nullopt;
  return static_cast<std::uint32_t>(found.top().second);
}

void VectorGraph::remove(std::int64_t row) {
  auto entry = std::ranges::lower_bound(entries_, row, {}, &Entry::row);
  for (; entry != entries_.end() && entry->row == row; ++entry) {
    entry->is_removed = true;
    ++removed_;
    if (--entries_[entry->leader].members == 0) hnsw_->graph.markDelete(entry->leader);
  }
  if (removed_ > size()) clear();  // removed vectors are only marked
}

std::vector<VectorGraph::Neighbour> VectorGraph::nearest(std::span<const float> query,
                                                         std::size_t count) const {
  if (!hnsw_) return {};
  const Code code = quantized(query, hnsw_->bytes);
  const float query_unit = unit_of(code.data());
  std::vector<Neighbour> found;
  std::vector<float> scores_min;
  const auto offer = [&](const Entry& entry, float distance) {
    if (entry.is_removed) return;
    const float margin = query_unit + entry.unit;  // about 5 standard deviations of the error
    found.push_back({entry.row, 1 - distance + margin});
    scores_min.push_back(1 - distance - margin);
  };
  for (const auto& [distance, label] : hnsw_->search(code.data(), count)) {
    const Entry& leader = entries_[label];
    offer(leader, distance);
    for (std::uint32_t at = leader.next; at != 0; at = entries_[at].next) {
      const Entry& member = entries_[at];
      offer(member, quantized_distance(code.data(), member.code.data(), &hnsw_->bytes));
    }
  }
  if (found.size() > count) {
    const auto last = scores_min.begin() + static_cast<std::ptrdiff_t>(count - 1);
    std::ranges::nth_element(scores_min, last, std::greater());
    std::erase_if(found, [&](const Neighbour& one) { return one.score_max < *last; });
  }
  std::ranges::sort(found, std::greater(), &Neighbour::score_max);
  return found;
}

}  // namespace rejoin::node::search
